import { lineDiff as compareLines } from "@ringwall/declared/line-diff";

/** Number of context lines around a change. */
const CONTEXT_LINES = 2;
const SIGNS = { both: " ", old: "-", new: "+" } as const;

/** Returns a line diff. Each line is prefixed with `+`, `-` or a space; `…` marks omitted lines. */
export function lineDiff(before: string, after: string): readonly string[] {
  const lines = compareLines(linesOf(before), linesOf(after));
  return collapseUnchanged(lines.map(({ kind, text }) => `${SIGNS[kind]}${text}`));
}

function linesOf(text: string): string[] {
  return text === "" ? [] : text.replace(/\n$/, "").split("\n");
}

function collapseUnchanged(lines: readonly string[]): string[] {
  const isNear = (at: number) =>
    lines
      .slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1)
      .some((line) => !line.startsWith(" "));
  const output: string[] = [];
  for (const [at, line] of lines.entries()) {
    if (isNear(at)) output.push(line);
    else if (output.at(-1) !== "…") output.push("…");
  }
  return output;
}
