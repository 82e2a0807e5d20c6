import { compareBytes } from "@ringwall/byte-order";

/**
 * Collects edits to a list sorted by key without modifying the list. Applying k edits to n items
 * costs O(n + k log n), in any order.
 */
export class Overlay<T> {
  readonly #base: readonly T[];
  readonly #keyOf: (item: T) => string;
  readonly #edits = new Map<string, T | undefined>();

  constructor(base: readonly T[], keyOf: (item: T) => string) {
    this.#base = base;
    this.#keyOf = keyOf;
  }

  /** Returns the item with this key, including the edits so far. */
  get(key: string): T | undefined {
    if (this.#edits.has(key)) return this.#edits.get(key);
    const at = this.#lowerBound(key, 0);
    const item = this.#base[at];
    return item !== undefined && this.#keyOf(item) === key ? item : undefined;
  }

  /** Adds the item or replaces the one with its key. */
  put(item: T): void {
    this.#edits.set(this.#keyOf(item), item);
  }

  /** Removes the item with this key, if there is one. */
  remove(key: string): void {
    if (this.get(key) !== undefined) this.#edits.set(key, undefined);
  }

  /** Returns the edited list, or the base list itself if there were no edits. */
  result(): readonly T[] {
    if (this.#edits.size === 0) return this.#base;
    const edits = [...this.#edits].sort(([a], [b]) => compareBytes(a, b));
    const out: T[] = [];
    let copied = 0;
    for (const [key, item] of edits) {
      const at = this.#lowerBound(key, copied);
      for (const kept of this.#base.slice(copied, at)) out.push(kept);
      const there = this.#base[at];
      copied = there !== undefined && this.#keyOf(there) === key ? at + 1 : at;
      if (item !== undefined) out.push(item);
    }
    for (const kept of this.#base.slice(copied)) out.push(kept);
    return out;
  }

  #lowerBound(key: string, from: number): number {
    let low = from;
    let high = this.#base.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const item = this.#base[middle];
      if (item !== undefined && compareBytes(this.#keyOf(item), key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
