import { LIMITS } from "@ringwall/policy";
import { Column } from "../store/column.ts";
import { IdAllocator } from "../store/id-allocator.ts";
import { StringIndex } from "../store/string-index.ts";

/** Interns label key-value pairs as small integers. */
export class LabelPairs {
  readonly #ids = new IdAllocator();
  readonly #references = new Column();
  readonly #keys: string[] = [];
  readonly #values: string[] = [];
  readonly #byKey = new Map<string, StringIndex>();

  key(pair: number): string {
    return this.#keys[pair] ?? "";
  }

  value(pair: number): string {
    return this.#values[pair] ?? "";
  }

  /** Returns a pair's id. The caller must add it to a set or selector, or it is never freed. */
  intern(key: string, value: string): number {
    let byValue = this.#byKey.get(key);
    if (byValue === undefined) {
      byValue = new StringIndex({
        textOf: (pair) => this.#values[pair],
        hashed: LIMITS.labelBytes,
      });
      this.#byKey.set(key, byValue);
    }
    let pair = byValue.find(value);
    if (pair < 0) {
      pair = this.#ids.allocate();
      this.#keys[pair] = key;
      this.#values[pair] = value;
      this.#references.put(pair, 0);
      byValue.add(value, pair);
    }
    return pair;
  }

  /** Records that a selector refers to a pair. */
  hold(pair: number): void {
    this.#references.add(pair, 1);
  }

  /** Drops one selector's reference. Returns true if it was the last. */
  release(pair: number): boolean {
    return this.#references.add(pair, -1) === 0;
  }

  /** True if a selector refers to the pair. */
  isReferenced(pair: number): boolean {
    return this.#references.at(pair) > 0;
  }

  /** Frees a pair. No set or selector may still use it. */
  free(pair: number): void {
    const key = this.key(pair);
    const byValue = this.#byKey.get(key);
    byValue?.remove(this.value(pair), pair);
    if (byValue?.size === 0) this.#byKey.delete(key);
    this.#ids.free(pair);
  }
}
