import { MarkSet } from "./mark-set.ts";

/** A dirty set: collects distinct ids until they are taken. */
export class DirtySet {
  readonly #marks = new MarkSet();
  #ids: number[] = [];

  add(id: number): void {
    if (this.#marks.add(id)) this.#ids.push(id);
  }

  /** Returns the ids added since the last call, and clears the set. */
  take(): readonly number[] {
    const ids = this.#ids;
    this.#ids = [];
    this.#marks.clear();
    return ids;
  }
}
