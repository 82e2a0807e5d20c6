import { diffArrays } from "diff";

/** One line of a diff: unchanged (`both`), removed (`old`) or added (`new`). */
export interface DiffLine {
  readonly kind: "both" | "old" | "new";
  readonly text: string;
}

/** Above this many edits the diff is a full replacement, because the search is quadratic. */
const MAX_EDITS = 1_000;

/** Compares two texts line by line with the fewest edits (Myers, 1986). */
export function lineDiff(older: readonly string[], newer: readonly string[]): DiffLine[] {
  // The common prefix and suffix are set aside, so that a replacement covers only the middle.
  let head = 0;
  while (head < older.length && head < newer.length && older[head] === newer[head]) head += 1;
  let tail = 0;
  const most = Math.min(older.length, newer.length) - head;
  while (tail < most && older.at(-1 - tail) === newer.at(-1 - tail)) tail += 1;
  const a = older.slice(head, older.length - tail);
  const b = newer.slice(head, newer.length - tail);
  const both = (lines: readonly string[]) =>
    lines.map((text): DiffLine => ({ kind: "both", text }));
  return [
    ...both(older.slice(0, head)),
    ...(shortestEdits(a, b) ?? replaced(a, b)),
    ...both(older.slice(older.length - tail)),
  ];
}

function replaced(a: readonly string[], b: readonly string[]): DiffLine[] {
  return [
    ...a.map((text): DiffLine => ({ kind: "old", text })),
    ...b.map((text): DiffLine => ({ kind: "new", text })),
  ];
}

/** The shortest edit script, or undefined if it is longer than the limit. */
function shortestEdits(a: string[], b: string[]): DiffLine[] | undefined {
  return diffArrays(a, b, { maxEditLength: MAX_EDITS })?.flatMap(({ added, removed, value }) => {
    const kind = added ? "new" : removed ? "old" : "both";
    return value.map((text): DiffLine => ({ kind, text }));
  });
}
