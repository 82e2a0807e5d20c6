import { growArray } from "./int-lists.ts";

const INITIAL_LENGTH = 64;

/** A growable array of 32-bit integers, indexed by id. Unset entries read as 0. */
export class Column {
  #values = new Int32Array(INITIAL_LENGTH);

  at(index: number): number {
    return this.#values[index] ?? 0;
  }

  put(index: number, value: number): void {
    if (index >= this.#values.length) this.#values = growArray(this.#values, index + 1);
    this.#values[index] = value;
  }

  /** Adds to a value and returns the sum. */
  add(index: number, amount: number): number {
    const sum = this.at(index) + amount;
    this.put(index, sum);
    return sum;
  }
}
