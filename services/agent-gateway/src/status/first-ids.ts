import { compareBytes } from "@ringwall/byte-order";

/** Selects the first ids in byte order, without sorting or keeping all of them. */
export class FirstIds {
  readonly #count: number;
  #ids: string[] = [];
  /** No id after this one can be among the first. */
  #bound: string | undefined;

  constructor(count: number) {
    this.#count = count;
  }

  add(id: string): void {
    if (this.#bound !== undefined && compareBytes(id, this.#bound) > 0) return;
    this.#ids.push(id);
    if (this.#ids.length >= 2 * this.#count) this.#bound = this.sorted().at(-1);
  }

  /** Returns the first `count` ids, or all if there are fewer. */
  sorted(): readonly string[] {
    this.#ids = this.#ids.sort(compareBytes).slice(0, this.#count);
    return this.#ids;
  }
}
