import { visibleLength } from "./paint.ts";

/**
 * Where a line may break, best first: between its fields, before an arrow, between words outside a
 * quoted command, between any words.
 */
const BREAKS = [
  /(?<=\S)(?= {2})/,
  /(?= →)/,
  /(?= )(?<=[^\s→])(?<!`ringwall[^`]{0,200})/,
  /(?<=[^\s→])(?= )/,
];

/** Breaks a line that is wider than `columns`, between words, and indents the rest by `hang` more. */
export function foldLine(line: string, columns: number, hang = 4): string[] {
  const fits = (text: string): boolean => visibleLength(text) <= columns;
  if (fits(line)) return [line];
  const indent = line.slice(0, line.search(/\S/)) + " ".repeat(hang);
  let parts = [line];
  for (const pattern of BREAKS) {
    parts = parts.flatMap((part) => (fits(indent + part.trimStart()) ? part : part.split(pattern)));
  }
  const lines = parts.slice(0, 1);
  for (const part of parts.slice(1)) {
    if (fits(lines.at(-1) + part)) lines.push(lines.pop() + part);
    else lines.push(indent + part.trimStart());
  }
  return lines;
}

/** An unquoted command that ends a line, at the line's start or after a colon. */
const COMMAND = /(?:^ *|: )((?:ringwall|kubectl|helm|sudo|npx|systemctl) .*)$/;

/** Folds a message like `foldLine`, but keeps a final command on one line, so that it can be copied. */
export function foldMessage(text: string, columns: number, prefix = ""): string[] {
  const line = prefix + text;
  if (visibleLength(line) <= columns) return [line];
  const command = COMMAND.exec(text)?.[1];
  if (command === undefined) return foldLine(line, columns, 2);
  if (command === text.trimStart()) return [line];
  return [...foldLine(line.slice(0, -command.length - 1), columns, 2), `  ${command}`];
}

/** Returns the width of a terminal, or Infinity for a pipe. A terminal without a size reports 0. */
export function columnsOf(sink: { readonly isTTY?: boolean; readonly columns?: number }): number {
  return sink.isTTY === true ? sink.columns || 80 : Number.POSITIVE_INFINITY;
}
