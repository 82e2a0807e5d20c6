import { compileRuleset, quarantineRulesets } from "@ringwall/policy";
import { bodyRules, type Canonical, canonical, withRules } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { type Name, peersOf } from "./guest-lab.ts";

/** Adds the rules that every workload gets when `name` is quarantined. */
export function denying(policy: WorkloadPolicy, name: Name): Canonical<WorkloadPolicy> {
  return withQuarantine(policy, name, [], 1);
}

/** Adds the rules that `name` itself gets when it is quarantined. */
export function quarantined(
  policy: WorkloadPolicy,
  name: Name,
  ...allowed: readonly Name[]
): Canonical<WorkloadPolicy> {
  return withQuarantine(policy, name, allowed, 2);
}

function withQuarantine(
  policy: WorkloadPolicy,
  workload: Name,
  allowed: readonly Name[],
  rulesets: number,
): Canonical<WorkloadPolicy> {
  const rules = quarantineRulesets({
    workload,
    addresses: peersOf(workload),
    allowedPrefixes: peersOf(...allowed),
    allowedWorkloads: [],
  })
    .slice(0, rulesets)
    .flatMap((spec) => compileRuleset(spec, { services: new Map(), addressGroups: new Map() }))
    .map((rule) => ({ ...rule, peerCidrs: rule.peers.flatMap(({ cidr }) => cidr ?? []) }));
  return canonical(withRules(policy, [...bodyRules(policy), ...rules]));
}
