import { growArray } from "./int-lists.ts";

/** A reusable scratch buffer of 32-bit integers. */
export class ScratchBuffer {
  #items = new Int32Array(64);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** The backing array. Only the first `length` items are valid, and only until the next write. */
  get items(): Int32Array<ArrayBuffer> {
    return this.#items;
  }

  clear(): void {
    this.#length = 0;
  }

  push(value: number): void {
    if (this.#length === this.#items.length) this.#items = growArray(this.#items, this.#length + 1);
    this.#items[this.#length++] = value;
  }

  /** Sorts the values in ascending order. Optimised for short lists. */
  sort(): void {
    const items = this.#items;
    if (this.#length > FEW) {
      items.subarray(0, this.#length).sort();
      return;
    }
    for (let index = 1; index < this.#length; index++) {
      const value = items[index] ?? 0;
      let at = index - 1;
      while (at >= 0 && (items[at] ?? 0) > value) {
        items[at + 1] = items[at] ?? 0;
        at -= 1;
      }
      items[at + 1] = value;
    }
  }
}

/** Up to this many values are insertion-sorted, which avoids allocating a subarray view. */
const FEW = 32;
