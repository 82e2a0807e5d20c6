/**
 * Pod authors choose how many numbers a port name has, and each number makes a policy larger. If a
 * policy no longer fits, only the namespaces with the most numbers lose their connections.
 */
import type { RulesetSpec } from "@ringwall/policy";
import { mapLabelValue } from "../workloads/pod-labels.ts";
import type { Requirement } from "./label-selector.ts";
import {
  countPortNumbers,
  hasPortName,
  type PolicyContext,
  policyRulesets,
} from "./policy-rulesets.ts";
import { NAMESPACE_NAME_LABEL } from "./read-peers.ts";
import { DENY_ALL, type Policy } from "./read-policy.ts";

/** A policy's rulesets without the port names of some namespaces. */
interface ReducedPolicy {
  readonly namespaces: readonly string[];
  readonly rulesets: RulesetSpec[];
}

/** Leaves out the fewest namespaces so that the rulesets fit. Returns undefined if that cannot help. */
export function withoutExcessPorts(
  policy: Policy,
  context: PolicyContext,
  fits: (rulesets: readonly RulesetSpec[]) => boolean,
): ReducedPolicy | undefined {
  // The ingress rules of a NetworkPolicy resolve names in its own namespace only.
  const shared = policy.rank === undefined ? { ...policy, ingress: [] } : policy;
  const ranked = [...countPortNumbers(shared, context)]
    .sort(([a, countA], [b, countB]) => countB - countA || (a < b ? -1 : 1))
    .map(([namespace]) => namespace);
  let best: ReducedPolicy | undefined;
  let [low, high] = [1, ranked.length];
  // Binary search that tries one namespace first, which is usually enough.
  for (let count = 1; low <= high; count = Math.floor((low + high) / 2)) {
    const namespaces = ranked.slice(0, count);
    const rulesets = reducedRulesets(policy, context, namespaces);
    if (fits(rulesets)) [best, high] = [{ namespaces, rulesets }, count - 1];
    else low = count + 1;
  }
  return best;
}

function reducedRulesets(
  policy: Policy,
  whole: PolicyContext,
  namespaces: readonly string[],
): RulesetSpec[] {
  const context = { ...whole, unresolved: new Set(namespaces) };
  // A NetworkPolicy only allows, so an unresolved name opens nothing.
  if (policy.rank === undefined) return policyRulesets(policy, context);
  const term = (operator: Requirement["operator"]): Requirement => ({
    key: NAMESPACE_NAME_LABEL,
    operator,
    values: namespaces.map(mapLabelValue),
  });
  // An unresolved name would skip a Deny or a Pass, so deny every connection that it could match.
  const { subject, ingress, egress } = policy;
  const denial = { ...DENY_ALL, peers: [{ namespaces: [term("In")], pods: [] }] };
  const guarded = egress?.some(hasPortName) ? { ...policy, egress: [denial, ...egress] } : policy;
  if (!ingress?.some(hasPortName)) return policyRulesets(guarded, context);
  const narrowed = (operator: Requirement["operator"]) => ({
    ...guarded,
    subject: { ...subject, namespaces: [...subject.namespaces, term(operator)] },
  });
  return [
    ...policyRulesets(narrowed("NotIn"), context),
    ...policyRulesets(
      { ...narrowed("In"), ingress: [DENY_ALL] },
      { ...context, name: `${context.name}_closed` },
    ),
  ];
}
