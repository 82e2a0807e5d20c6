/** Puts the cells of a matrix that allow traffic into words. */
import type { MatrixCell } from "@ringwall/analysis";
import { count } from "@ringwall/basics";
import { cellPorts } from "./cell-ports.ts";
import { groupingLabel, serviceOfGroup } from "./matrix-grouping.ts";
import type { MatrixSide, MatrixView } from "./matrix-view.ts";

/** What one group may do to another. */
export interface MatrixLine {
  readonly caller: string;
  readonly called: string;
  readonly pairs: string;
  readonly ports: string;
}

/** Lists the allowed cells whose destinations are workloads. */
export function insideLines({ rows, columns, cells }: MatrixView, by: string): MatrixLine[] {
  return rows.flatMap((row, at) =>
    columns.flatMap((column, place) =>
      lineOf(row, by, formatGroupName(column, by), cells[at]?.[place]),
    ),
  );
}

/** Lists the allowed cells for addresses outside the fleet, and then for the names in each group's own rules. */
export function outsideLines({ rows, outbound, domains }: MatrixView, by: string): MatrixLine[] {
  const toAddresses = rows.flatMap((row, at) => {
    const cells = outbound?.cells[at] ?? [];
    // The first column holds every outside address, so the others add nothing if it is uniform.
    const [all] = cells;
    const isUniform = all?.ports.every(({ partly }) => partly === 0) === true && !all.later;
    return cells
      .slice(0, isUniform ? 1 : undefined)
      .flatMap((cell, place) => lineOf(row, by, outbound?.columns[place]?.key ?? "", cell));
  });
  const toNames = rows.flatMap((row, at) =>
    (domains?.names ?? []).flatMap((name, place) =>
      domains?.namedBy[at]?.includes(name) ? lineOf(row, by, name, domains.cells[at]?.[place]) : [],
    ),
  );
  return [...toAddresses, ...toNames];
}

/** Says which addresses and names a matrix has no room for. */
export function omittedTexts({ domains, omittedAddresses }: MatrixView): string[] {
  return [
    domains?.omitted &&
      `${count(domains.omitted, "more domain name")} not shown; choose fewer sources with --callers`,
    omittedAddresses &&
      `${omittedAddresses} more of the rules' prefixes and address groups not shown; ask \`ringwall explain\` about one`,
  ].filter((text) => typeof text === "string");
}

/** A cell in which the rules allow nothing, now or after a deadline, has no line. */
function lineOf(
  row: MatrixSide,
  by: string,
  called: string,
  cell: MatrixCell | undefined,
): MatrixLine[] {
  if (cell === undefined || (cell.pairs === 0 && cell.later === undefined)) return [];
  return [
    {
      caller: formatGroupName(row, by),
      called,
      pairs: formatPairCount(cell),
      ports: cellPorts(cell),
    },
  ];
}

/** Returns what to call a row or a column. */
export function formatGroupName({ key, kind, groups }: MatrixSide, by: string): string {
  if (kind === "without") return `no ${groupingLabel(by)}`;
  return kind === "rest" ? `others (${groups})` : (serviceOfGroup(key) ?? key);
}

function formatPairCount({ pairs, of, partly }: MatrixCell): string {
  if (pairs === of && partly === 0) return "all";
  return `${pairs} of ${of}${partly === 0 ? "" : ", in part"}`;
}
