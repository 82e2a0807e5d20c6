import { matchOf } from "@ringwall/rendered";
import { RuleAction, type WorkloadPolicy } from "@ringwall/wire";

/**
 * Returns the peer sets of a policy's allow rules, in both directions. Earlier deny rules are not
 * subtracted, so the result errs towards reporting access.
 */
export function allowedPeers({ inboundRules, orderedRules }: WorkloadPolicy): string[][] {
  const ordered = orderedRules.filter(({ action }) => action === RuleAction.ALLOW).map(matchOf);
  return [...inboundRules, ...ordered].map(({ peerCidrs }) => peerCidrs);
}
