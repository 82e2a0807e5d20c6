/**
 * Cheap filters that cut a fleet and its rulesets down before an exact analysis. They keep everything
 * that matches, and may keep more.
 */

import { selectorTerms } from "@ringwall/labels";
import {
  type Configuration,
  isMachineGuest,
  type RulesetSpec,
  type SelectorSpec,
  type WorkloadSpec,
  workloadRoles,
} from "@ringwall/policy";
import { memoize } from "@ringwall/wire";

type Labels = WorkloadSpec["labels"];

/** With more combinations of keys among the selectors, filtering costs more than it saves. */
const KEY_COMBINATIONS_MAX = 64;

/** The terms that list the values which a label must have. */
const listingTerms = memoize((selector: SelectorSpec) =>
  selectorTerms(selector).filter(({ operator }) => operator === "in"),
);

/** Returns each workload's effective labels. */
export function effectiveLabels(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
): Labels[] {
  const inventory = configuration.inventory.filter(
    ({ workload, labels }) => workload !== undefined || labels !== undefined,
  );
  return workloadRoles({ ...configuration, inventory }, workloads).map(({ labels }) => labels);
}

/** Returns some workloads, each once, with the hosts of the VMs and containers among them. */
export function withHosts(
  workloads: readonly WorkloadSpec[],
  find: (id: string) => readonly WorkloadSpec[],
): WorkloadSpec[] {
  const hosts = workloads.flatMap((spec) => (isMachineGuest(spec) ? find(spec.host ?? "") : []));
  return [...new Set([...workloads, ...hosts])];
}

/** Filters a fleet, but keeps the hosts of the remaining containers, whose labels depend on them. */
export function filterFleet(
  workloads: readonly WorkloadSpec[],
  isKept: (at: number) => boolean,
): WorkloadSpec[] {
  const guests = workloads.filter(({ container }, at) => container !== undefined && isKept(at));
  const hosts = new Set(guests.map(({ host }) => host));
  return workloads.filter(({ id }, at) => hosts.has(id) || isKept(at));
}

/** Returns a test that is true for all labels that one of the selectors matches. */
export function labelFilter(selectors: readonly SelectorSpec[]): (labels?: Labels) => boolean {
  const byKeys = Map.groupBy(selectors.map(listingTerms), (terms) =>
    JSON.stringify(terms.map(({ key }) => key)),
  );
  if (byKeys.size > KEY_COMBINATIONS_MAX) return () => true;
  const unions = Array.from(byKeys.values(), (lists) =>
    Array.from(
      Map.groupBy(lists.flat(), ({ key }) => key),
      ([key, terms]) => ({
        key,
        values: new Set<string | undefined>(terms.flatMap(({ values }) => values)),
      }),
    ),
  );
  return (labels) =>
    unions.some((terms) => terms.every(({ key, values }) => values.has(labels?.[key])));
}

/**
 * Returns a test that is true for the rulesets that select one of the label sets, and for those of
 * quarantines, which also decide which addresses a workload has.
 */
export function rulesetFilter(subjects: readonly Labels[]): (ruleset: RulesetSpec) => boolean {
  const present = new Map<string, Set<string>>();
  for (const labels of subjects) {
    for (const [key, value] of Object.entries(labels)) {
      present.set(key, (present.get(key) ?? new Set<string>()).add(value));
    }
  }
  return ({ name, scope }) =>
    name.startsWith("quarantine.") ||
    listingTerms(scope).every(({ key, values }) =>
      values.some((value) => present.get(key)?.has(value)),
    );
}
