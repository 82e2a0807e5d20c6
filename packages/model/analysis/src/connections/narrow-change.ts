import { authoredRules, type Configuration, diffLists, type WorkloadSpec } from "@ringwall/policy";
import { effectiveLabels, filterFleet, labelFilter, rulesetFilter } from "./selector-filters.ts";

type Change = [before: Configuration, after: Configuration, workloads: readonly WorkloadSpec[]];

/**
 * Cuts a change of rulesets down to the workloads in their scopes, those workloads' rulesets, and the
 * peers that they select. No other workload's own filtering changes, and to these rules its addresses
 * are like those outside the fleet. Returns any other kind of change whole.
 */
export function narrowChange(...change: Change): Change {
  const [before, after, workloads] = change;
  const definitions = ["inventory", "containers", "services", "addressGroups"] as const;
  if (definitions.some((list) => before[list] !== after[list])) return change;
  const { removed, added } = diffLists(before.rulesets, after.rulesets);
  const labels = effectiveLabels(after, workloads);
  const isSubject = labelFilter([...removed, ...added].map(({ scope }) => scope));
  const applies = rulesetFilter(labels.filter(isSubject));
  const [older, newer] = [before.rulesets.filter(applies), after.rulesets.filter(applies)];
  const peers = [...new Set([...older, ...newer])]
    .flatMap(authoredRules)
    .flatMap(({ rule }) => rule.peers);
  const isPeer = labelFilter(peers.flatMap((peer) => (peer.workloads ? [peer.workloads] : [])));
  return [
    { ...before, rulesets: older },
    { ...after, rulesets: newer },
    filterFleet(workloads, (at) => isSubject(labels[at]) || isPeer(labels[at])),
  ];
}
