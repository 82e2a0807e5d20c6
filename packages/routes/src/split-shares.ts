import type { Split } from "./model.ts";
import { type LevelledSplit, levelledSplits } from "./splits.ts";
import { selectorMatches, serviceOf, type Tags } from "./tags.ts";

/** A split with its share of the connections. */
export interface SplitShare extends LevelledSplit {
  /** Number of inbounds that match the split's tags. */
  readonly endpoints: number;
  /** Fraction of connections, from 0 to 1. Hosts use only the splits that have endpoints. */
  readonly share: number;
}

/**
 * Computes each split's share of connections from tags alone. `serving` has the tags of every current
 * endpoint. The fallbacks come last, and the first with an endpoint gets all connections if no weighted
 * split has one. `portShares` also accounts for ports and address families.
 */
export function splitShares(split: readonly Split[], serving: readonly Tags[]): SplitShare[] {
  const counted = levelledSplits(split).map((each) => ({
    ...each,
    endpoints: serving.filter(
      (tags) => serviceOf(tags) === serviceOf(each.tags) && selectorMatches(each.tags, tags),
    ).length,
  }));
  const weightOf = ({ weight, endpoints }: { weight: number; endpoints: number }) =>
    endpoints === 0 ? 0 : weight;
  const total = counted.reduce((sum, each) => sum + weightOf(each), 0);
  const first = counted.find(({ endpoints }) => endpoints > 0);
  return counted.map((each) => ({
    ...each,
    share: total === 0 ? Number(each === first) : weightOf(each) / total,
  }));
}
