import { derivedSeed, seededRandom } from "@ringwall/testkit";

/** A seeded random generator. */
export interface Dice {
  readonly random: () => number;
  pick<Item>(items: readonly Item[]): Item;
  /** Returns a random integer from 0 to `limit - 1`. */
  below(limit: number): number;
}

/** Creates an independent random generator for a seed and a name. */
export function dice(seed: number, name: string): Dice {
  const random = seededRandom(derivedSeed(seed, name));
  const below = (limit: number) => Math.floor(random() * limit);
  return {
    random,
    below,
    pick: (items) => picked(items, below(items.length)),
  };
}

function picked<Item>(items: readonly Item[], at: number): Item {
  if (items.length === 0) throw new RangeError("nothing to pick from");
  // The index is in range. The cast is needed because an item may itself be undefined.
  return items[at] as Item;
}
