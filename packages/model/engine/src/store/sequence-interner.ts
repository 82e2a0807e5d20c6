import { HashSlots, smallHash } from "./hash-slots.ts";
import { IdAllocator } from "./id-allocator.ts";
import { IntLists } from "./int-lists.ts";

/** Interns integer sequences: the same items in the same order get the same id. */
export class SequenceInterner {
  readonly #ids = new IdAllocator();
  readonly #lists = new IntLists();
  readonly #slots = new HashSlots();
  #created = false;

  /** True if the last `intern` made a new id. */
  get created(): boolean {
    return this.#created;
  }

  get size(): number {
    return this.#ids.size;
  }

  length(id: number): number {
    return this.#lists.length(id);
  }

  at(id: number, index: number): number {
    return this.#lists.at(id, index);
  }

  /** The backing array of all sequences. One begins at `start`. Valid until the next write. */
  get items(): Int32Array {
    return this.#lists.items;
  }

  start(id: number): number {
    return this.#lists.start(id);
  }

  /** Interns the first `length` values and returns their id. */
  intern(values: ArrayLike<number>, length = values.length): number {
    const hash = hashOf(values, 0, length);
    for (let slot = this.#slots.seek(hash); slot >= 0; slot = this.#slots.seek(hash, slot)) {
      const known = this.#slots.at(slot);
      if (this.#equals(known, values, length)) {
        this.#created = false;
        return known;
      }
    }
    const id = this.#ids.allocate();
    this.#lists.fill(id, values, length);
    this.#slots.add(hash, id);
    this.#created = true;
    return id;
  }

  /** Removes a sequence. Its id may be reused. */
  remove(id: number): void {
    this.#slots.remove(hashOf(this.items, this.start(id), this.length(id)), id);
    this.#lists.clear(id);
    this.#ids.free(id);
  }

  #equals(id: number, values: ArrayLike<number>, length: number): boolean {
    if (this.#lists.length(id) !== length) return false;
    const { items } = this.#lists;
    const start = this.#lists.start(id);
    for (let index = 0; index < length; index++) {
      if (items[start + index] !== values[index]) return false;
    }
    return true;
  }
}

function hashOf(values: ArrayLike<number>, start: number, length: number): number {
  let hash = Math.imul(length + 1, 0x9e3779b1);
  for (let index = start; index < start + length; index++) {
    hash = Math.imul((hash ^ (values[index] ?? 0)) >>> 0, 0x85ebca6b);
    hash ^= hash >>> 15;
  }
  hash = Math.imul(hash, 0xc2b2ae35);
  return smallHash(hash ^ (hash >>> 16));
}
