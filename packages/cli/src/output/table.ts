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
/** Words longer than this may be broken to narrow a column. */
const MAX_WORD_LENGTH = 24;
const WORD_ENDS = /\s|(?<=[,|])/;
/** Maximum number of lines that a row wraps to. */
const MAX_LINES = 4;

function pad(text: string, width: number, align: "left" | "right"): string {
  const fill = " ".repeat(Math.max(0, width - visibleLength(text)));
  return align === "right" ? fill + text : text + fill;
}

/** Truncates plain text to `width` with an ellipsis. Coloured text is returned unchanged. */
export function truncate(text: string, width: number): string {
  const length = visibleLength(text);
  if (length <= width || length !== [...text].length) return text;
  return `${[...text].slice(0, Math.max(0, width - 1)).join("")}…`;
}

/** Narrows flexible columns, always the widest, until the table fits or words would be broken. */
function fit(widths: number[], least: readonly number[], available: number): void {
  const narrow = (index: number) => (widths[index] ?? 0) > (least[index] ?? 0);
  for (const index of widths.keys()) {
    if (narrow(index)) {
      widths[index] = Math.max(least[index] ?? 0, Math.min(widths[index] ?? 0, available));
    }
  }
  const total = () => widths.reduce((sum, width) => sum + width, 0) + GAP * (widths.length - 1);
  while (total() > available) {
    const left = [...widths.keys()].filter(narrow);
    const [first] = left;
    if (first === undefined) return;
    const widest = left.reduce((a, b) => ((widths[b] ?? 0) > (widths[a] ?? 0) ? b : a), first);
    widths[widest] = (widths[widest] ?? 0) - 1;
  }
}

/** Returns a flexible column's minimum width: its longest word, clamped to 12 to 24 characters. */
function minWidth(cells: readonly string[]): number {
  const words = cells.flatMap((cell) => cell.split(WORD_ENDS));
  return Math.min(MAX_WORD_LENGTH, Math.max(MIN_FLEXIBLE_WIDTH, longestLength(words)));
}

function longestLength(texts: readonly string[]): number {
  return texts.reduce((longest, text) => Math.max(longest, visibleLength(text)), 0);
}

/** Splits text at spaces and after `,` and `|`. */
const WORDS = /[^\s,|]*[,|]|[^\s,|]+|\s+/g;

/**
 * Wraps plain text to `width`, breaking between `words`. Truncates after `most` lines.
 * Coloured text is not wrapped.
 */
export function wrap(text: string, width: number, most: number, words: RegExp = WORDS): string[] {
  if (visibleLength(text) <= width || visibleLength(text) !== [...text].length) return [text];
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
  const last = truncate(`${lines[most - 1]} ${lines[most]}`, width);
  return [...lines.slice(0, most - 1), last.endsWith("…") ? last : `${last.slice(0, width - 1)}…`];
}

/** Joins multi-line text, such as error output from a host, into one line. */
function oneLine(text: string): string {
  return text.includes("\n") ? text.replace(/\s*\n\s*/g, " ").trim() : text;
}

/**
 * Renders a borderless table with a header row. Flexible columns wrap if the table is wider than
 * `availableColumns`. Trailing spaces are trimmed, so the output can be diffed and piped.
 */
export function renderTable<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  availableColumns: number = Number.POSITIVE_INFINITY,
): string[] {
  const cells = rows.map((row) => columns.map((column) => oneLine(column.cell(row))));
  const widths = columns.map((column, index) =>
    longestLength([column.title, ...cells.map((row) => row[index] ?? "")]),
  );
  if (Number.isFinite(availableColumns)) {
    const least = columns.map((column, index) =>
      column.flexible === true
        ? minWidth(cells.map((row) => row[index] ?? ""))
        : Number.POSITIVE_INFINITY,
    );
    fit(widths, least, availableColumns);
  }
  const line = (row: readonly string[]) =>
    columns
      .map((column, index) => pad(row[index] ?? "", widths[index] ?? 0, column.align ?? "left"))
      .join(" ".repeat(GAP))
      .trimEnd();
  const lines = (row: readonly string[]) => {
    const parts = row.map((text, index) => {
      const { flexible, whole } = columns[index] ?? {};
      const most = whole === true ? Number.POSITIVE_INFINITY : MAX_LINES;
      return flexible === true ? wrap(text, widths[index] ?? 0, most) : [text];
    });
    const count = parts.reduce((most, { length }) => Math.max(most, length), 1);
    return Array.from({ length: count }, (_unused, at) =>
      line(parts.map((part) => part[at] ?? "")),
    );
  };
  return [line(columns.map((column) => column.title)), ...cells.flatMap(lines)];
}
