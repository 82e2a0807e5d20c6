import { bodyRules } from "@ringwall/rendered";
import { RuleAction, type WorkloadPolicy } from "@ringwall/wire";

/**
 * Returns the peer sets of a policy's allow rules, in both directions. Earlier deny rules are not
 * subtracted, so the result errs towards reporting access.
 */
export function allowedPeers(policy: WorkloadPolicy): (readonly string[])[] {
  return bodyRules(policy)
    .filter(({ action }) => action === RuleAction.ALLOW)
    .map(({ peerCidrs }) => peerCidrs);
}
