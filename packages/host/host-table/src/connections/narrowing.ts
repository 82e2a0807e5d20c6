/** Tells from two policies alone whether a change can deny an open connection. */
import { isDeepStrictEqual } from "node:util";
import {
  type BodyRule,
  bodyRules,
  type Canonical,
  setDifference,
  withExpiredPeers,
} from "@ringwall/rendered";
import { EnforcementMode, RuleAction, type WorkloadPolicy } from "@ringwall/wire";
import { deniedPeers } from "../quarantine/denied-peers.ts";

/** False if `to` keeps every connection that `from` does. It ignores deadlines, so pass the results of `policyAt`. */
export function narrows(from: WorkloadPolicy, to: WorkloadPolicy): boolean {
  if (from === to || to.mode !== EnforcementMode.ENFORCED) return false;
  if (from.mode !== EnforcementMode.ENFORCED) return true;
  const former = new Map(bodyRules(withExpiredPeers(from)).map((rule) => [rule.id, rule]));
  for (const rule of bodyRules(withExpiredPeers(to))) {
    const before = former.get(rule.id);
    former.delete(rule.id);
    if (before === undefined ? rule.action !== RuleAction.ALLOW : narrowsRule(before, rule))
      return true;
  }
  return former
    .values()
    .some(
      ({ action, peerCidrs, domains }) =>
        action !== RuleAction.DENY && (peerCidrs.length > 0 || domains),
    );
}

/** True if `to` can deny a connection that only the quarantines of `from` cut. Without `to`, all is denied. */
export function releases(from: WorkloadPolicy, to: WorkloadPolicy | undefined): boolean {
  if (deniedPeers(from).length === 0 || from === to) return false;
  if (to === undefined) return true;
  if (to.mode !== EnforcementMode.ENFORCED) return false;
  return deniedPeers(from).some(({ name, role, direction, sets }) => {
    const next = deniedPeers(to).find((each) => each.role === role && each.direction === direction);
    if (next?.name === name) return false;
    const kept = new Set(next?.sets.flatMap(({ elements }) => [...elements]));
    return sets.some(({ elements }) => [...elements].some((peer) => !kept.has(peer)));
  });
}

function narrowsRule(from: BodyRule, to: BodyRule): boolean {
  if (from === to) return false;
  const { peerCidrs: before, expiresUnixS: _, ...shape } = from;
  const { peerCidrs: after, expiresUnixS: __, ...nextShape } = to;
  if (!isDeepStrictEqual(shape, nextShape) && !allowsMore(from, to)) return true;
  // The peers of a `BodyRule` are canonical.
  const change = setDifference(
    before as Canonical<string[]>,
    after as Canonical<string[]>,
    "peers",
  );
  if (change === undefined) return false;
  if (to.action === RuleAction.PASS) return true;
  return (to.action === RuleAction.ALLOW ? change.removed : change.added).length > 0;
}

/** True for an allow rule that has only gained ports or domains. */
function allowsMore(from: BodyRule, to: BodyRule): boolean {
  const rest = (rule: BodyRule) => ({
    ...rule,
    peerCidrs: [],
    ports: [],
    domains: [],
    expiresUnixS: 0,
  });
  const hasRange = ({ start, end }: BodyRule["ports"][number]) =>
    to.ports.some((range) => range.start <= start && end <= range.end);
  return (
    to.action === RuleAction.ALLOW &&
    isDeepStrictEqual(rest(from), rest(to)) &&
    (to.ports.length === 0 || (from.ports.length > 0 && from.ports.every(hasRange))) &&
    (from.domains ?? []).every((domain) => to.domains?.includes(domain))
  );
}
