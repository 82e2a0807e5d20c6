import { podIdentity } from "@ringwall/kubernetes/labels";
import { matches } from "@ringwall/labels";
import {
  type Configuration,
  type EffectiveWorkload,
  effectiveWorkloads,
  isClusterRuleset,
  NAMESPACE_LABEL,
} from "@ringwall/policy";
import type { FleetModel } from "../fleet/fleet-model.ts";
import type { Labels } from "../flows/fleet-index.ts";
import { toNetworkPolicy } from "../network-policies/ruleset-policy.ts";
import type { NetworkPolicy } from "../network-policies/suggest-network-policies.ts";
import { draftRules, type RuleDraft } from "./draft-rules.ts";
import type { AskedConnection } from "./needed-rules.ts";
import { isolatingPolicies } from "./obstacles.ts";

/** NetworkPolicies that allow denied connections. They mean the same as `rulesets`. */
export interface PolicyDraft extends RuleDraft {
  readonly policies: readonly NetworkPolicy[];
}

/**
 * Drafts NetworkPolicies, if only pods lack a rule and NetworkPolicies isolate all of them already. For any
 * other pod, a new policy would make the network plugin deny its other traffic. Throws ExplainError.
 */
export function draftPolicies(
  configuration: Configuration,
  fleet: FleetModel,
  connections: readonly AskedConnection[],
): PolicyDraft | undefined {
  if (!configuration.rulesets.some(isClusterRuleset)) return undefined;
  const draft = draftRules(configuration, fleet, connections, selectableLabels);
  if (draft === undefined || draft.rulesets.length === 0) return undefined;
  const members = effectiveWorkloads(configuration, fleet.workloads);
  const policies: NetworkPolicy[] = [];
  for (const ruleset of draft.rulesets) {
    const direction = ruleset.rules === undefined ? "outbound" : "inbound";
    const isIsolated = members
      .filter((each) => matches(ruleset.scope, selectableLabels(each)))
      .every(({ labels }) => isolatingPolicies(configuration, labels, direction).length > 0);
    const policy = isIsolated ? toNetworkPolicy(ruleset, `allow-${ruleset.name}`) : undefined;
    if (policy === undefined) return undefined;
    policies.push(policy);
  }
  return { ...draft, policies };
}

/** Returns a pod's namespace and own labels. Any other workload has none, so it is named by its addresses. */
function selectableLabels({ labels, labelOrigins }: EffectiveWorkload): Labels {
  const pod = podIdentity(labels);
  if (pod === undefined) return {};
  const own = Object.entries(pod.labels).filter(
    ([key, value]) => value !== "" && labelOrigins[key]?.kind === "registry",
  );
  return { ...Object.fromEntries(own), [NAMESPACE_LABEL]: pod.namespace };
}
