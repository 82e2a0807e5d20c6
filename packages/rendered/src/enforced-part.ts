import { EnforcementMode, memoize, RuleTier, type WorkloadPolicy } from "@ringwall/wire";
import { bodyRules } from "./decide/body-rules.ts";
import { withRules } from "./with-rules.ts";

/**
 * Returns the outbound rules that drop packets, as an enforced policy: all of an enforced one, and the
 * receiver tier of any other. Undefined if there are none.
 */
export const enforcedPart = memoize((policy: WorkloadPolicy): WorkloadPolicy | undefined => {
  if (policy.mode === EnforcementMode.ENFORCED) return policy;
  const rules = bodyRules(policy).filter(({ tier }) => tier === RuleTier.RECEIVER);
  return rules.length === 0
    ? undefined
    : withRules({ ...policy, mode: EnforcementMode.ENFORCED }, rules);
});
