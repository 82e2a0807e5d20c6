import type { Configuration } from "@ringwall/policy";
import { deepEqual } from "./store/deep-equal.ts";

/** The units that were added, changed or removed in one configuration list. */
interface UnitChanges<T> {
  /** Names of the removed units. */
  readonly gone: readonly string[];
  /** Added or changed units. */
  readonly put: readonly T[];
}

/** Diffs two lists of units by name. Identical objects skip the deep comparison. */
export function changedUnits<T>(
  before: readonly T[],
  after: readonly T[],
  nameOf: (spec: T) => string,
): UnitChanges<T> {
  if (before === after || before.length === 0) {
    return { gone: [], put: before === after ? [] : after };
  }
  const [former, latter] = [new Set(before), new Set(after)];
  const left = before.filter((spec) => !latter.has(spec));
  const gone = new Map(left.map((spec) => [nameOf(spec), spec]));
  const came = after.filter((spec) => !former.has(spec));
  const put = came.filter((spec) => {
    const name = nameOf(spec);
    const known = gone.get(name);
    gone.delete(name);
    return known === undefined || !deepEqual(known, spec);
  });
  return { gone: [...gone.keys()], put };
}

/** A configuration without any unit. */
export const EMPTY_CONFIGURATION: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};
