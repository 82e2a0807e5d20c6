/** A policy as time passes, for a host that ends its rules by itself. */
import { memoize, type OrderedRule, type WorkloadPolicy } from "@ringwall/wire";
import type { Canonical } from "./brand.ts";
import { canonical } from "./canonical.ts";
import { hasEnded, remainingMs, type TimeBounds } from "./decide/deadlines.ts";
import { EXPIRED_PEERS_PREFIX } from "./markers.ts";
import { matchOf, orderedRuleId } from "./ordered-rule.ts";
import { authoredIdOf } from "./rule-id.ts";

const expiringRules = memoize(({ orderedRules }: WorkloadPolicy) =>
  orderedRules.filter(({ expiresUnixS }) => expiresUnixS > 0),
);

/** The last result of `policyAt`, so that callers can cache by identity. */
const lastResults = new WeakMap<
  WorkloadPolicy,
  { readonly key: string; readonly result: Canonical<WorkloadPolicy> }
>();

/** True if a policy has a rule that expires, whether or not it has ended. */
export function hasDeadlines(policy: WorkloadPolicy): boolean {
  return expiringRules(policy).length > 0;
}

/** Returns how long it is until the next of a policy's rules ends. Infinite if none will. */
export function msUntilNextEnd(policy: WorkloadPolicy, now: TimeBounds): number {
  return expiringRules(policy)
    .map((rule) => remainingMs(rule, now))
    .reduce((next, ms) => (ms > 0 ? Math.min(next, ms) : next), Number.POSITIVE_INFINITY);
}

/**
 * Returns what a policy says now: the rules that have ended have no peers. They stay, so that an
 * allow rule still closes the fallback ports that it lists. Equal results are the same object.
 */
export function policyAt(
  policy: Canonical<WorkloadPolicy>,
  now: TimeBounds,
): Canonical<WorkloadPolicy> {
  const ended = expiringRules(policy).filter((rule) => hasEnded(rule, now));
  if (ended.length === 0) return policy;
  const key = ended.map(orderedRuleId).join();
  const known = lastResults.get(policy);
  if (known?.key === key) return known.result;
  const result = withoutPeers(policy, new Set(ended));
  lastResults.set(policy, { key, result });
  return result;
}

function withoutPeers(
  policy: WorkloadPolicy,
  ended: ReadonlySet<OrderedRule>,
): Canonical<WorkloadPolicy> {
  const ids = new Set(Array.from(ended, (rule) => authoredIdOf(orderedRuleId(rule))));
  const marksEnded = (id: string) =>
    id.startsWith(EXPIRED_PEERS_PREFIX) &&
    ids.has(authoredIdOf(id.slice(EXPIRED_PEERS_PREFIX.length)));
  return canonical({
    ...policy,
    inboundRules: policy.inboundRules.filter(({ ruleId }) => !marksEnded(ruleId)),
    orderedRules: policy.orderedRules.map((rule) =>
      ended.has(rule) ? { ...rule, domains: [], match: { ...matchOf(rule), peerCidrs: [] } } : rule,
    ),
  });
}
