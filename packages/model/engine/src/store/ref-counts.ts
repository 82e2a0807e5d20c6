import { Column } from "./column.ts";

/**
 * Reference counts by id, with deferred collection. Unreferenced ids are only reported by
 * `takeUnused`, so releasing and reacquiring one in between costs nothing.
 */
export class RefCounts {
  readonly #counts = new Column();
  #released: number[] = [];

  /** Number of ids that the next `takeUnused` will examine. */
  get released(): number {
    return this.#released.length;
  }

  /** Takes a reference. */
  retain(id: number): void {
    this.#counts.add(id, 1);
  }

  /** Drops a reference. */
  release(id: number): void {
    if (this.#counts.add(id, -1) === 0) this.#released.push(id);
  }

  /** Returns the ids whose count dropped to 0 since the last call and is still 0. */
  takeUnused(): readonly number[] {
    if (this.#released.length === 0) return [];
    // Deduplicate: the first visit sets an id's count to -1, so later visits skip it.
    const unused = this.#released.filter(
      (id) => this.#counts.at(id) === 0 && this.#counts.add(id, -1) < 0,
    );
    for (const id of unused) this.#counts.put(id, 0);
    this.#released = [];
    return unused;
  }
}
