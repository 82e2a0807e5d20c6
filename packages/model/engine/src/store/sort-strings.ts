import type { StringInterner } from "./string-interner.ts";

/** Runs of up to this many strings are insertion-sorted in place. */
export const RUN_LENGTH = 8;
/** Texts merged between two yields. */
const TEXTS_PER_STEP = 32_768;

/**
 * Merge-sorts string ids by the byte order of their strings, yielding between slices. Overwrites
 * `ids` and returns either it or a new array.
 */
export function* sortStringIds(
  ids: Int32Array<ArrayBuffer>,
  texts: StringInterner,
): Generator<void, Int32Array> {
  for (let start = 0; start < ids.length; start += RUN_LENGTH) {
    insertionSort(ids, start, Math.min(start + RUN_LENGTH, ids.length), texts);
  }
  let from = ids;
  let to = new Int32Array(ids.length);
  let done = 0;
  for (let width = RUN_LENGTH; width < ids.length; width *= 2) {
    for (let start = 0; start < ids.length; start += 2 * width) {
      const middle = Math.min(start + width, ids.length);
      const end = Math.min(start + 2 * width, ids.length);
      merge(from, to, { start, middle, end }, texts);
      done += end - start;
      if (done > TEXTS_PER_STEP) {
        done = 0;
        yield;
      }
    }
    [from, to] = [to, from];
  }
  return from;
}

/** Sorts a few texts in place. */
export function insertionSort(
  ids: Int32Array,
  start: number,
  end: number,
  texts: StringInterner,
): void {
  for (let index = start + 1; index < end; index++) {
    const id = ids[index] ?? 0;
    let at = index - 1;
    while (at >= start && texts.compare(ids[at] ?? 0, id) > 0) {
      ids[at + 1] = ids[at] ?? 0;
      at -= 1;
    }
    ids[at + 1] = id;
  }
}

function merge(
  from: Int32Array,
  to: Int32Array,
  { start, middle, end }: Readonly<Record<"start" | "middle" | "end", number>>,
  texts: StringInterner,
): void {
  let left = start;
  let right = middle;
  for (let at = start; at < end; at++) {
    const takesLeft =
      right >= end || (left < middle && texts.compare(from[left] ?? 0, from[right] ?? 0) <= 0);
    to[at] = (takesLeft ? from[left++] : from[right++]) ?? 0;
  }
}
