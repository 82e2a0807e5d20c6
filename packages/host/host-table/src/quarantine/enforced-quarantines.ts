import { authoredIdOf, matchOf, quarantineRole } from "@ringwall/rendered";
import { type EnforcedQuarantine, RuleDirection, type WorkloadPolicy } from "@ringwall/wire";

/** Returns the quarantines of other workloads, and of this one, that a policy has rules for. */
export function enforcedQuarantines(policy: WorkloadPolicy | undefined): EnforcedQuarantine[] {
  return (policy?.orderedRules ?? []).flatMap((rule) => {
    const { ruleId: id, peerCidrs } = matchOf(rule);
    if (rule.direction !== RuleDirection.INBOUND || quarantineRole({ id }) !== "peer") return [];
    const ruleId = authoredIdOf(id);
    return { $typeName: "ringwall.v1.EnforcedQuarantine", ruleId, prefix: peerCidrs[0] ?? "" };
  });
}
