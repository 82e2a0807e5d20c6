import { IdAllocator } from "./id-allocator.ts";
import { itemAt } from "./item-at.ts";
import { RefCounts } from "./ref-counts.ts";
import { StringIndex } from "./string-index.ts";

/**
 * Interns reference-counted values by a string key that identifies them fully. Only the first
 * `hashed` characters of a key are hashed, so those should distinguish nearly all keys. Values are
 * only freed by `sweep`, so releasing and reacquiring one in between costs nothing.
 */
export class Interner<T> {
  readonly #ids = new IdAllocator();
  readonly #keys: string[] = [];
  readonly #values: (T | undefined)[] = [];
  readonly #byKey: StringIndex;
  readonly #references = new RefCounts();

  constructor(hashed = 128) {
    this.#byKey = new StringIndex({ textOf: (id) => this.#keys[id], hashed });
  }

  get size(): number {
    return this.#byKey.size;
  }

  get(id: number): T | undefined {
    return itemAt(this.#values, id);
  }

  /** The value of a key. */
  find(key: string): T | undefined {
    return this.get(this.#byKey.find(key));
  }

  /** Takes a reference to a key's value, creating it with `make` if it does not exist. */
  hold(key: string, make: (id: number) => T): T {
    let id = this.#byKey.find(key);
    let value = this.get(id);
    if (value === undefined) {
      id = this.#ids.allocate();
      value = make(id);
      this.#keys[id] = key;
      this.#values[id] = value;
      this.#byKey.add(key, id);
    }
    this.#references.retain(id);
    return value;
  }

  /** Takes one more reference. */
  keep(id: number): void {
    this.#references.retain(id);
  }

  release(id: number): void {
    this.#references.release(id);
  }

  *values(): Generator<T> {
    for (const value of this.#values) {
      if (value !== undefined) yield value;
    }
  }

  /** Frees unreferenced values and returns them. */
  sweep(): readonly T[] {
    const gone: T[] = [];
    for (const id of this.#references.takeUnused()) {
      const value = this.#values[id];
      if (value === undefined) continue;
      this.#byKey.remove(this.#keys[id] ?? "", id);
      this.#keys[id] = "";
      this.#values[id] = undefined;
      this.#ids.free(id);
      gone.push(value);
    }
    return gone;
  }
}
