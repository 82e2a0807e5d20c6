import { ScratchIdSet } from "./scratch-id-set.ts";

/** A dirty set: collects distinct ids until they are taken. */
export class DirtySet {
  readonly #members = new ScratchIdSet();
  #ids: number[] = [];

  add(id: number): void {
    if (this.#members.add(id)) this.#ids.push(id);
  }

  /** Returns the ids added since the last call, and clears the set. */
  take(): readonly number[] {
    const ids = this.#ids;
    this.#ids = [];
    this.#members.clear();
    return ids;
  }
}
