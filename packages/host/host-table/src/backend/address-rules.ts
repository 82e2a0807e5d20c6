import type { WorkloadPolicy } from "@ringwall/wire";

/**
 * Returns the policy without what it allows by interface or by domain. A conntrack entry shows neither,
 * so a connection that the result denies must go through the kernel's rules again.
 */
export function withAddressRulesOnly(policy: WorkloadPolicy): WorkloadPolicy {
  const { orderedRules: all } = policy;
  if (all.every(({ interfaces, domains }) => interfaces.length + domains.length === 0))
    return policy;
  const orderedRules = all
    .filter(({ interfaces }) => interfaces.length === 0)
    .map((rule) => (rule.domains.length === 0 ? rule : { ...rule, domains: [] }));
  return { ...policy, orderedRules };
}
