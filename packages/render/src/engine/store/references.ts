import { Column } from "./column.ts";

/**
 * Counts who holds each id. What nobody holds is named only when somebody asks for it, so that what
 * goes and returns in between costs nothing.
 */
export class References {
  readonly #counts = new Column();
  #released: number[] = [];

  /** Number of ids that `takeUnused` looks at. */
  get released(): number {
    return this.#released.length;
  }

  /** Takes a reference. */
  keep(id: number): void {
    this.#counts.add(id, 1);
  }

  /** Lets go of a reference. */
  release(id: number): void {
    if (this.#counts.add(id, -1) === 0) this.#released.push(id);
  }

  /** Ids that lost their last reference since this was asked last, and got none. */
  takeUnused(): readonly number[] {
    if (this.#released.length === 0) return [];
    // What was released twice is below 0 when it is seen again.
    const unused = this.#released.filter(
      (id) => this.#counts.at(id) === 0 && this.#counts.add(id, -1) < 0,
    );
    for (const id of unused) this.#counts.put(id, 0);
    this.#released = [];
    return unused;
  }
}
