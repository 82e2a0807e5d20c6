import { Ids } from "./ids.ts";
import { itemAt } from "./item-at.ts";
import { References } from "./references.ts";
import { TextIds } from "./text-ids.ts";

/**
 * Interns reference-counted values by a string key that identifies them fully. Only the first
 * `hashed` characters of a key are hashed, so those should distinguish nearly all keys. Values are
 * only freed by `sweep`, so releasing and reacquiring one in between costs nothing.
 */
export class Interned<T> {
  readonly #ids = new Ids();
  readonly #keys: string[] = [];
  readonly #values: (T | undefined)[] = [];
  readonly #byKey: TextIds;
  readonly #references = new References();

  constructor(hashed = 128) {
    this.#byKey = new TextIds({ textOf: (id) => this.#keys[id], hashed });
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
      id = this.#ids.takeFree();
      value = make(id);
      this.#keys[id] = key;
      this.#values[id] = value;
      this.#byKey.add(key, id);
    }
    this.#references.keep(id);
    return value;
  }

  /** Takes one more reference. */
  keep(id: number): void {
    this.#references.keep(id);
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
      this.#ids.give(id);
      gone.push(value);
    }
    return gone;
  }
}
