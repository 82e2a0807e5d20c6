import { type Configuration, diffLists } from "@ringwall/policy";
import deepEqual from "fast-deep-equal";

/** The parts of two configurations that may differ. */
export interface Comparison {
  readonly before: Configuration;
  readonly after: Configuration;
}

/** Leaves out the units that are the same objects in both configurations. */
export function compareConfigurations(older: Configuration, newer: Configuration): Comparison {
  const rulesets = diffLists(older.rulesets, newer.rulesets);
  const services = diffLists(older.services, newer.services);
  const addressGroups = diffLists(older.addressGroups, newer.addressGroups);
  const routes = diffLists(older.routes, newer.routes);
  const inventory = diffLists(older.inventory, newer.inventory);
  const containers = diffLists(older.containers ?? [], newer.containers ?? []);
  const clusterServices = diffLists(older.clusterServices ?? [], newer.clusterServices ?? []);
  const pick = (side: "removed" | "added"): Configuration => ({
    rulesets: rulesets[side],
    services: services[side],
    addressGroups: addressGroups[side],
    routes: routes[side],
    inventory: inventory[side],
    containers: containers[side],
    clusterServices: clusterServices[side],
  });
  return { before: pick("removed"), after: pick("added") };
}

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
  if (before.length === 0) return { gone: [], put: after };
  const gone = new Map(before.map((spec) => [nameOf(spec), spec]));
  const put = after.filter((spec) => {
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
