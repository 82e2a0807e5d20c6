import { stripVTControlCharacters } from "node:util";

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
  const fits = (text: string): boolean => stripVTControlCharacters(text).length <= columns;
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
