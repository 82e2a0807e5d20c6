import { firstIndex } from "./first-index.ts";

/** A chunk is split above this length, which bounds the cost of an insertion. */
const MAX_CHUNK_LENGTH = 1024;

/** An ordered set of workload ids. Ids are ASCII, so string order is byte order. */
export class SortedIds {
  /** Sorted and never empty. */
  readonly #chunks: string[][] = [];
  #all: readonly string[] | undefined;

  add(id: string): void {
    const { chunk, index, at } = this.#locate(id);
    if (chunk[at - 1] === id) return;
    this.#all = undefined;
    chunk.splice(at, 0, id);
    this.#chunks[index] = chunk;
    if (chunk.length > MAX_CHUNK_LENGTH)
      this.#chunks.splice(index + 1, 0, chunk.splice(MAX_CHUNK_LENGTH / 2));
  }

  delete(id: string): void {
    const { chunk, index, at } = this.#locate(id);
    if (chunk[at - 1] !== id) return;
    this.#all = undefined;
    chunk.splice(at - 1, 1);
    if (chunk.length === 0) this.#chunks.splice(index, 1);
  }

  clear(): void {
    this.#all = undefined;
    this.#chunks.length = 0;
  }

  /** Returns all ids in order. The array is built once for each state of the set. */
  all(): readonly string[] {
    // `concat` copies whole chunks, and is many times faster than `flat`.
    this.#all ??= ([] as string[]).concat(...this.#chunks);
    return this.#all;
  }

  /** Returns the number of ids that sort after `id`. */
  countAfter(id: string): number {
    const { index, at } = this.#locate(id);
    return this.#chunks.slice(index).reduce((sum, { length }) => sum + length, 0) - at;
  }

  /** Returns the first `limit` ids that sort after `id`. */
  after(id: string, limit: number): string[] {
    const { chunk, index, at } = this.#locate(id);
    const ids = chunk.slice(at, at + limit);
    for (const next of this.#chunks.slice(index + 1)) {
      if (ids.length === limit) break;
      ids.push(...next.slice(0, limit - ids.length));
    }
    return ids;
  }

  /** Finds the chunk where an id belongs, and the position of the first greater id in it. */
  #locate(id: string): { chunk: string[]; index: number; at: number } {
    const index = Math.max(0, firstIndex(this.#chunks, (chunk) => (chunk[0] ?? "") > id) - 1);
    const chunk = this.#chunks[index] ?? [];
    return { chunk, index, at: firstAfter(chunk, id) };
  }
}

/** Returns the index of the first of some sorted ids that is greater than `id`. */
export function firstAfter(ids: readonly string[], id: string): number {
  return firstIndex(ids, (each) => each > id);
}
