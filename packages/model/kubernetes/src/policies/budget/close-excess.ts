/** Replaces the rulesets that exceed a budget with small ones that allow no more than they did. */
import type { RuleSpec, RulesetSpec } from "@ringwall/policy";
import { memoize } from "@ringwall/wire";
import { HOST_NETWORK_LABEL, mapLabelValue, NAMESPACE_LABEL } from "../../workloads/pod-labels.ts";
import type { TranslatedPolicy } from "../policy-translator.ts";
import type { PolicyProblem } from "../read-cluster.ts";
import { EVERY_ADDRESS } from "../read-peers.ts";
import type { NodeExcess } from "./budget-tracker.ts";
import type { Budgets } from "./budgets.ts";
import { excessPrefixes } from "./excess-prefixes.ts";

/** `closeExcess` adds at most this many rulesets, and only if a policy is cluster-wide. */
export const ADDED_RULESETS_MAX = 2;

/**
 * Returns the rulesets of all policies. A NetworkPolicy over a budget still isolates its pods, but
 * allows nothing. A namespace that multiplies cluster-wide policies is denied everything instead.
 */
export function closeExcess(
  policies: readonly TranslatedPolicy[],
  excess: readonly NodeExcess[],
  budgets: Budgets,
): { rulesets: RulesetSpec[]; problems: PolicyProblem[] } {
  const onNodes = new Set(excess.map(({ policy }) => policy));
  const inCluster = excessPrefixes(
    policies.filter((policy) => !onNodes.has(policy)),
    budgets,
  );
  const closed = new Set([...onNodes, ...inCluster.keys()]);
  const denied = new Set(
    excess.flatMap(({ policy, namespace = [] }) =>
      policy.namespace === undefined ? namespace : [],
    ),
  );
  const values = [...denied].map(mapLabelValue).sort();
  const kept = policies.flatMap((policy) => {
    const { namespace, rulesets } = policy;
    if (namespace === undefined) return rulesets.flatMap((spec) => withoutNamespaces(spec, values));
    return closed.has(policy) || denied.has(namespace) ? rulesets.map(withoutRules) : rulesets;
  });
  return {
    rulesets: denied.size === 0 ? kept : [...kept, ...denyAll(values)],
    problems: [...excess.map((each) => excessProblem(each, budgets)), ...inCluster.values()],
  };
}

/** Describes an excess and its effect. */
function excessProblem(excess: NodeExcess, budgets: Budgets): PolicyProblem {
  const { policy, namespace, budget, neededMib, node } = excess;
  const [whose, limit] =
    budget === "node" ? ["all", budgets.nodeMib] : ["the namespace's", budgets.namespaceMib];
  const clusterWideEffect =
    namespace === undefined
      ? "stays in force, but the agent may run out of memory"
      : `denies everything for the namespace ${namespace}`;
  const effect = policy.namespace === undefined ? clusterWideEffect : "allows nothing";
  const message =
    `${effect}: ${whose} policies need ${neededMib} MiB on ${node}, but the budget is ${limit} MiB; ` +
    `shrink them, or raise --${budget}-budget-mib`;
  return { object: policy.title, code: "over-budget", message };
}

const withoutRules = memoize(
  (spec: RulesetSpec): RulesetSpec => ({
    ...spec,
    ...(spec.rules && { rules: [] }),
    ...(spec.outbound && { outbound: [] }),
  }),
);

function withoutNamespaces(spec: RulesetSpec, namespaces: readonly string[]): RulesetSpec[] {
  if (namespaces.length === 0) return [spec];
  const listed = spec.scope[NAMESPACE_LABEL]?.filter((name) => !namespaces.includes(name));
  if (listed?.length === 0) return [];
  const key = listed === undefined ? `${NAMESPACE_LABEL}!` : NAMESPACE_LABEL;
  const values = listed ?? [...new Set([...(spec.scope[key] ?? []), ...namespaces])].sort();
  return [{ ...spec, scope: { ...spec.scope, [key]: values } }];
}

/** The ordinary ruleset stands in for baseline denials, which an operator's pass rule can reach. */
function denyAll(namespaces: readonly string[]): RulesetSpec[] {
  const common = {
    description: "Namespaces whose pods exceed a budget under the cluster-wide policies",
    scope: { [NAMESPACE_LABEL]: namespaces, [`${HOST_NETWORK_LABEL}!`]: ["*"] },
  };
  const peers = EVERY_ADDRESS.map(({ cidr }) => ({ cidr }));
  const deny = (name: string): RuleSpec[] => [
    { name, action: "deny", peers, entries: [{ protocol: "any" }] },
  ];
  const denials = { rules: deny("ingress"), outbound: deny("egress") };
  return [
    { name: "k8s-over-budget.admin", ...common, tier: "admin", priority: 0, ...denials },
    { name: "k8s-over-budget", ...common, rules: [], outbound: [] },
  ];
}
