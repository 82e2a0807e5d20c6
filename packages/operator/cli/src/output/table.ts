import { foldLine } from "./fold-line.ts";
import { visibleLength } from "./paint.ts";

/** One column: its title and how a cell is read from a row. */
export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => string;
  /** Default left. */
  readonly align?: "left" | "right";
  /** Wrap this column when the table is wider than the terminal. */
  readonly flexible?: boolean;
  /** Never truncate this column, however many lines it wraps to. */
  readonly whole?: boolean;
}

const GAP = 2;
const MIN_FLEXIBLE_WIDTH = 12;
const WORD_ENDS = /\s|(?<=[,|])/;
/** Maximum number of lines that a row wraps to. */
const MAX_LINES = 4;
/** Indents the cells that move below their row. */
const INDENT = "  ";

function pad(text: string, width: number, align: "left" | "right"): string {
  const fill = " ".repeat(Math.max(0, width - visibleLength(text)));
  return align === "right" ? fill + text : text + fill;
}

/** Truncates plain text to `width` with an ellipsis. Coloured text is returned unchanged. */
export function truncate(text: string, width: number): string {
  if (visibleLength(text) <= width || isColoured(text)) return text;
  return `${[...text].slice(0, Math.max(0, width - 1)).join("")}…`;
}

/** A column with its cells, and the widths between which it can be laid out. */
interface Measured<Row> {
  readonly column: Column<Row>;
  readonly cells: readonly string[];
  readonly width: number;
  readonly minWidth: number;
}

function measure<Row>(column: Column<Row>, rows: readonly Row[]): Measured<Row> {
  const cells = rows.map((row) => oneLine(column.cell(row)));
  const width = longestLength([column.title, ...cells]);
  if (column.flexible !== true) return { column, cells, width, minWidth: width };
  const words = cells.flatMap((cell) => (isColoured(cell) ? cell : cell.split(WORD_ENDS)));
  const least = Math.max(MIN_FLEXIBLE_WIDTH, longestLength([column.title, ...words]));
  return { column, cells, width, minWidth: Math.min(width, least) };
}

function totalWidth(widths: readonly number[]): number {
  return widths.reduce((sum, width) => sum + width, 0) + GAP * (widths.length - 1);
}

function fits<Row>(columns: readonly Measured<Row>[], available: number): boolean {
  // An untitled column without text takes no room at the end of a line.
  const used = columns.slice(0, columns.findLastIndex(({ width }) => width > 0) + 1);
  return totalWidth(used.map(({ minWidth }) => minWidth)) <= available;
}

/**
 * Returns the columns that stay in the rows. The first always does. Of the others, notes leave first,
 * then the flexible columns that need most room, then the rest from the right.
 */
function keptColumns<Row>(columns: readonly Measured<Row>[], available: number): Measured<Row>[] {
  const rank = ({ column, minWidth }: Measured<Row>) =>
    column.title === "" ? Number.MAX_SAFE_INTEGER : column.flexible === true ? minWidth : 0;
  const leaving = columns
    .slice(1)
    .reverse()
    .sort((a, b) => rank(b) - rank(a));
  let kept = [...columns];
  for (const next of leaving) {
    if (!fits(kept, available)) kept = kept.filter((column) => column !== next);
  }
  return kept;
}

/** Narrows flexible columns, always the widest, until the table fits or words would be broken. */
function narrowedWidths<Row>(columns: readonly Measured<Row>[], available: number): number[] {
  const sizes = columns.map(({ width, minWidth }) => ({
    width: Math.max(minWidth, Math.min(width, available)),
    minWidth,
  }));
  const widths = () => sizes.map(({ width }) => width);
  while (totalWidth(widths()) > available) {
    const [widest] = sizes
      .filter(({ width, minWidth }) => width > minWidth)
      .sort((a, b) => b.width - a.width);
    if (widest === undefined) break;
    widest.width -= 1;
  }
  return widths();
}

function isColoured(text: string): boolean {
  return visibleLength(text) !== [...text].length;
}

function longestLength(texts: readonly string[]): number {
  return texts.reduce((longest, text) => Math.max(longest, visibleLength(text)), 0);
}

/** Splits text at spaces and after `,` and `|`. */
const WORDS = /[^\s,|]*[,|]|[^\s,|]+|\s+/g;

/**
 * Wraps plain text to `width`, breaking between `words`. Only a word that is longer than a line is
 * broken. After `most` lines, an ellipsis replaces the remaining words. Coloured text is not wrapped.
 */
export function wrap(text: string, width: number, most: number, words: RegExp = WORDS): string[] {
  if (visibleLength(text) <= width || isColoured(text)) return [text];
  const lines: string[] = [];
  let line = "";
  for (const word of text.match(words) ?? []) {
    if ([...line, ...word.trimEnd()].length <= width) {
      line += word;
      continue;
    }
    if (line.trim() !== "") lines.push(line.trimEnd());
    line = word.trimStart();
    while ([...line].length > width) {
      lines.push([...line].slice(0, width).join(""));
      line = [...line].slice(width).join("");
    }
  }
  if (line.trim() !== "") lines.push(line.trimEnd());
  if (lines.length <= most) return lines;
  const last = [...(lines[most - 1]?.match(words) ?? [])];
  const ending = () => `${last.join("").trimEnd()} …`.trimStart();
  while (last.length > 0 && visibleLength(ending()) > width) last.pop();
  return [...lines.slice(0, most - 1), ending()];
}

/** Joins multi-line text, such as error output from a host, into one line. */
function oneLine(text: string): string {
  return text.includes("\n") ? text.replace(/\s*\n\s*/g, " ").trim() : text;
}

function maxLines<Row>({ whole }: Column<Row>): number {
  return whole === true ? Number.POSITIVE_INFINITY : MAX_LINES;
}

/** Formats a cell that has moved below its row, after its column's title. */
function linesBelow<Row>(column: Column<Row>, text: string, available: number): string[] {
  if (text === "") return [];
  const label = column.title === "" ? INDENT : `${INDENT}${column.title} `;
  if (column.title === "" && column.whole) return foldLine(label + text, available, 0);
  if (isColoured(text)) return foldLine(label + text, available, INDENT.length);
  const isBeside = label.length + longestLength(text.split(WORD_ENDS)) <= available;
  const indent = isBeside ? " ".repeat(label.length) : INDENT;
  const lines = wrap(text, Math.max(1, available - indent.length), maxLines(column));
  if (isBeside) return lines.map((line, at) => (at === 0 ? label : indent) + line);
  return [...(column.title === "" ? [] : [label.trimEnd()]), ...lines.map((line) => indent + line)];
}

/** True if `renderTable` would keep every column in the rows. */
export function tableFits<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  availableColumns: number,
): boolean {
  return fits(
    columns.map((column) => measure(column, rows)),
    availableColumns,
  );
}

/**
 * Renders a borderless table with a header row. If it is wider than `availableColumns`, flexible
 * columns wrap between words. If that is not enough, columns move to lines below their rows, so that
 * the terminal splits no name, address or port. Trailing spaces are trimmed, so the output can be
 * diffed and piped.
 */
export function renderTable<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  availableColumns: number = Number.POSITIVE_INFINITY,
): string[] {
  const measured = columns.map((column) => measure(column, rows));
  const kept = keptColumns(measured, availableColumns);
  const moved = measured.filter((column) => !kept.includes(column));
  const widths = narrowedWidths(kept, availableColumns);
  const line = (texts: readonly string[]) =>
    kept
      .map(({ column }, index) =>
        pad(texts[index] ?? "", widths[index] ?? 0, column.align ?? "left"),
      )
      .join(" ".repeat(GAP))
      .trimEnd();
  const rowLines = (_row: Row, at: number) => {
    const parts = kept.map(({ column, cells }, index) =>
      wrap(cells[at] ?? "", widths[index] ?? 0, maxLines(column)),
    );
    const count = parts.reduce((most, { length }) => Math.max(most, length), 1);
    return [
      ...Array.from({ length: count }, (_unused, n) => line(parts.map((part) => part[n] ?? ""))),
      ...moved.flatMap(({ column, cells }) =>
        linesBelow(column, cells[at] ?? "", availableColumns),
      ),
    ];
  };
  return [line(kept.map(({ column }) => column.title)), ...rows.flatMap(rowLines)];
}
