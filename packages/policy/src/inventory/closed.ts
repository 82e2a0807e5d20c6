import { matches } from "@ringwall/labels";
import type { Configuration, PeerSpec, RuleSpec, WorkloadSpec } from "../model.ts";
import { type EffectiveWorkload, effectiveWorkloads } from "./effective.ts";

/** Returns the workloads that a change starts to enforce although no rule allows any source in. */
export function findLockedOutWorkloads(
  before: Configuration,
  after: Configuration,
  workloads: readonly WorkloadSpec[],
): readonly string[] {
  const former = effectiveWorkloads(before, workloads);
  const estate = effectiveWorkloads(after, workloads);
  return estate
    .filter(({ mode }, index) => mode === "enforced" && former[index]?.mode !== "enforced")
    .filter((workload) => !allowsAnySource(after, estate, workload))
    .map(({ workload: { id } }) => id);
}

function allowsAnySource(
  configuration: Configuration,
  estate: readonly EffectiveWorkload[],
  workload: EffectiveWorkload,
): boolean {
  const matchesAnySource = ({ cidr, addressGroup, workloads }: PeerSpec) =>
    cidr !== undefined ||
    configuration.addressGroups.some(({ name, cidrs }) => name === addressGroup && cidrs.length) ||
    // Count peers without addresses too: a newly admitted workload reports its own shortly.
    estate.some((peer) => peer !== workload && matches(workloads, peer.labels));
  const opens = ({ enabled = true, action = "allow", peers }: RuleSpec) =>
    enabled && action === "allow" && peers.some(matchesAnySource);
  return configuration.rulesets.some(
    ({ enabled = true, scope, rules = [] }) =>
      enabled && matches(scope, workload.labels) && rules.some(opens),
  );
}
