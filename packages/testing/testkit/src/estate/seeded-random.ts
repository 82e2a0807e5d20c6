import { seededRandom } from "../sim/random.ts";

/** A seeded random generator with helpers for making choices. */
export class SeededRandom {
  readonly #random: () => number;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  /** Returns an integer in [0, `bound`). */
  below(bound: number): number {
    return Math.floor(this.#random() * bound);
  }

  /** An integer from `low` to `high`, both included. */
  between(low: number, high: number): number {
    return low + this.below(high - low + 1);
  }

  /** Returns true with probability `share`. */
  happens(share: number): boolean {
    return this.#random() < share;
  }

  /** An index below `bound`; low ones are far more frequent, as in real fleets. */
  skewed(bound: number): number {
    return Math.floor(this.#random() ** 3 * bound);
  }

  pick<T>(items: readonly [T, ...T[]]): T {
    return items[this.below(items.length)] ?? items[0];
  }

  /** Returns up to `most` distinct items, in random order. */
  some<T>(items: readonly T[], most: number): T[] {
    return this.shuffled(items).slice(0, this.between(0, Math.min(most, items.length)));
  }

  shuffled<T>(items: readonly T[]): T[] {
    const keyed = items.map((item) => ({ item, key: this.#random() }));
    return keyed.sort((a, b) => a.key - b.key).map(({ item }) => item);
  }
}
