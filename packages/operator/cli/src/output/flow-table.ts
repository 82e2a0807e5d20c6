import { type FlowRow, namesText, timeText } from "@ringwall/client";
import { type FittedColumn, fittedTable } from "./fitted-table.ts";
import type { Out } from "./out.ts";

/** When a flow was last observed. The short form has neither year nor seconds. */
export const LAST_SEEN: FittedColumn<{ readonly last: string }> = {
  title: "LAST",
  cell: ({ last }) => timeText(last),
  shortCell: ({ last }) => timeText(last).slice(5, -3),
};

/** Formats rows as a table. */
export function flowTable(out: Out, rows: readonly FlowRow[], outbound = false): readonly string[] {
  const { paint } = out;
  return fittedTable<FlowRow>(
    out,
    [
      { title: "FROM", cell: ({ from }) => paint.bold(from) },
      { title: "TO", cell: ({ to }) => paint.bold(to) },
      { title: "PORT", cell: ({ target }) => target },
      { title: "CONNECTIONS", cell: connectionsText, align: "right" },
      LAST_SEEN,
      {
        title: "",
        cell: ({ verdict, deniedBy, answer, otherHolders, names, to }) =>
          [
            ...(names && namesText(names) !== to ? [`as ${namesText(names)}`] : []),
            ...(verdict === "UNKNOWN"
              ? [paint.yellow(`unknown: no ${outbound ? "name" : "interface"} recorded`)]
              : []),
            ...(verdict === "NOT_ALLOWED"
              ? [
                  paint.yellow(
                    deniedBy === undefined ? "no rule allows it" : `denied by ${deniedBy}`,
                  ),
                ]
              : []),
            ...(verdict === "FALLBACK" ? ["fallback"] : []),
            ...(answer === "UNANSWERED" ? ["unanswered"] : []),
            ...(answer === "EPHEMERAL" ? ["past ephemeral port"] : []),
            ...(otherHolders ? [`may be ${otherHolders.join(" or ")}`] : []),
          ].join(", "),
      },
    ],
    rows,
  );
}

function connectionsText({ connections, open }: FlowRow): string {
  return connections === 0 ? `${open} open` : `${connections}`;
}
