import { firstIndex } from "@ringwall/streams";

/**
 * A set of ASCII ids in byte order. Sorting is lazy: pending changes are merged on read, so adding
 * and removing take constant time.
 */
export class SortedIds {
  #sorted: readonly string[] = [];
  readonly #added = new Set<string>();
  readonly #removed = new Set<string>();

  /** Adds an id, which must not be in the set. */
  add(id: string): void {
    if (!this.#removed.delete(id)) this.#added.add(id);
  }

  /** Removes an id, which must be in the set. */
  remove(id: string): void {
    if (!this.#added.delete(id)) this.#removed.add(id);
  }

  clear(): void {
    this.#sorted = [];
    this.#added.clear();
    this.#removed.clear();
  }

  /** Returns all ids, sorted. Do not retain or mutate the array. */
  all(): readonly string[] {
    if (this.#added.size + this.#removed.size > 0) {
      const kept = this.#sorted.filter((id) => !this.#removed.has(id));
      // The array consists of two sorted runs, so the final sort takes linear time.
      this.#sorted = [...kept, ...[...this.#added].sort()].sort();
      this.#added.clear();
      this.#removed.clear();
    }
    return this.#sorted;
  }
}

/** Binary search for the index of the first id greater than `id`. An empty `id` returns 0. */
export function firstAfter(ids: readonly string[], id: string): number {
  return firstIndex(ids, (each) => each > id);
}
