/**
 * A workload whose agent is silent for too long leaves the allow rules, but keeps its open connections. So for
 * each allow rule that would otherwise select such workloads, a policy has a marker with their addresses:
 *
 *     ~expired:AUTHORED_ID/tcp    an inbound rule for port 0, on which no program can listen
 *
 * To an agent that does not know it, it is a rule that admits nothing. Its id sorts after those of all rules.
 */
import { memoize, type WorkloadPolicy } from "@ringwall/wire";
import { canonical } from "./canonical.ts";
import { type BodyRule, bodyRules } from "./decide/body-rules.ts";
import { EXPIRED_PEERS_PREFIX } from "./markers.ts";
import { authoredIdOf } from "./rule-id.ts";
import { peerSet } from "./sets.ts";
import { withRules } from "./with-rules.ts";

/** Returns the policy by which open connections are judged: its allow rules include their expired peers. */
export const withExpiredPeers = memoize((policy: WorkloadPolicy): WorkloadPolicy => {
  const expired = new Map(
    canonical(policy)
      .inboundRules.filter(({ ruleId }) => ruleId.startsWith(EXPIRED_PEERS_PREFIX))
      .map(({ ruleId, peerCidrs }) => [
        authoredIdOf(ruleId.slice(EXPIRED_PEERS_PREFIX.length)),
        peerCidrs,
      ]),
  );
  if (expired.size === 0) return policy;
  const widen = (rule: BodyRule): BodyRule => {
    const peers = expired.get(authoredIdOf(rule.id));
    return peers ? { ...rule, peerCidrs: peerSet([...rule.peerCidrs, ...peers]) } : rule;
  };
  return withRules(policy, bodyRules(policy).map(widen));
});
