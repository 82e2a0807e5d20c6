import { foldLine } from "./fold-line.ts";
import type { Out } from "./out.ts";
import { type Column, tableFits } from "./table.ts";

/** A column that may have a shorter form for narrow terminals. */
export interface FittedColumn<Row> extends Column<Row> {
  readonly shortCell?: (row: Row) => string;
}

/**
 * Formats a table whose cells must stay whole. If the terminal is too narrow, the untitled column
 * moves below its row and cells take their short form. If that is not enough, each row becomes a
 * paragraph of titles and values.
 */
export function fittedTable<Row>(
  out: Out,
  columns: readonly FittedColumn<Row>[],
  rows: readonly Row[],
): string[] {
  if (tableFits(columns, rows, out.columns)) return out.table(columns, rows);
  const titled = columns.filter(({ title }) => title !== "");
  const noteLines = (row: Row): string[] => {
    const note = columns.find(({ title }) => title === "")?.cell(row);
    return note ? foldLine(`  ${note}`, out.columns, 0) : [];
  };
  const short = titled.map((column) => ({ ...column, cell: column.shortCell ?? column.cell }));
  if (tableFits(short, rows, out.columns)) {
    const [header = "", ...lines] = out.table(short, rows);
    return [header, ...rows.flatMap((row, at) => [lines[at] ?? "", ...noteLines(row)])];
  }
  return rows.flatMap((row) => {
    const fields = titled
      .filter(({ cell }) => cell(row) !== "")
      .map(({ title, cell }) => `${out.paint.dim(title)} ${cell(row)}`);
    return [...foldLine(fields.join("  "), out.columns, 2), ...noteLines(row)];
  });
}
