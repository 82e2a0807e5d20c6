import { type FlowRow, flowPast, namesText, timeText } from "@ringwall/client";
import type { Out } from "./out.ts";
import type { Paint } from "./paint.ts";
import type { Column } from "./table.ts";

/** When a flow was last observed. */
export const LAST_SEEN: Column<{ readonly last: string }> = {
  title: "LAST",
  cell: ({ last }) => timeText(last),
};

/** Formats rows as a table. */
export function flowTable(out: Out, rows: readonly FlowRow[], outbound = false): readonly string[] {
  const { paint } = out;
  return out.table<FlowRow>(
    [
      { title: "FROM", cell: ({ from }) => paint.bold(from) },
      { title: "TO", cell: ({ to }) => paint.bold(to) },
      { title: "PORT", cell: ({ target }) => target },
      { title: "CONNECTIONS", cell: connectionsText, align: "right" },
      LAST_SEEN,
      { title: "", cell: (row) => noteText(row, outbound, paint), whole: true },
    ],
    rows,
  );
}

function connectionsText({ connections, open }: FlowRow): string {
  return connections === 0 ? `${open} open` : `${connections}`;
}

function noteText(row: FlowRow, outbound: boolean, paint: Paint): string {
  const { verdict, answer, otherHolders, names, to } = row;
  return [
    names && namesText(names) !== to && `as ${namesText(names)}`,
    verdictText(row, paint),
    verdict === "UNKNOWN" &&
      paint.yellow(`unknown: no ${outbound ? "name" : "interface"} recorded`),
    verdict === "FALLBACK" && "fallback",
    answer === "UNANSWERED" && !row.outcomes?.dropped && "unanswered",
    answer === "EPHEMERAL" && "past ephemeral port",
    otherHolders && `may be ${otherHolders.join(" or ")}`,
  ]
    .filter(Boolean)
    .join(", ");
}

/** Says what happened, and then what today's rules do. Empty for a flow that was and is allowed. */
function verdictText(row: FlowRow, paint: Paint): string {
  const past = flowPast(row);
  if (row.verdict === "NOT_ALLOWED") {
    const rule = row.deniedBy === undefined ? "no rule allows it" : `denied by ${row.deniedBy}`;
    if (past === undefined) return paint.yellow(`${rule} now`);
    if (past.isAsToday) return paint.yellow(`${past.text}: ${rule}`);
    return past.outcome === "temporary"
      ? "allowed then by a temporary rule"
      : paint.yellow(`${past.text}; ${rule} now`);
  }
  if (past === undefined || (past.isAsToday && past.outcome === "allowed")) return "";
  return past.isAsToday || row.verdict !== "ALLOWED" ? past.text : `${past.text}; allowed now`;
}
