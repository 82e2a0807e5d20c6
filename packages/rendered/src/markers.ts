/**
 * A host's policy holds decisions about its future guests as markers: inbound rules without peers,
 * whose ids carry the data. To an agent that ignores them, they are rules that match nothing.
 * Authored ids are UUIDs, so no ruleset can forge a marker. See
 * ADR 17. The ids are:
 *
 *     new-pods:open:NAMESPACE/tcp
 *     new-pods:enforced/tcp
 *     containers:STATE:PROJECT/tcp
 *     containers:STATE:PROJECT:NAMESPACE/tcp    if the project may serve
 */
import type { ResolvedRule, WorkloadPolicy } from "@ringwall/wire";

export const MARKER_PREFIXES = { pods: "new-pods:", containers: "containers:" } as const;

/** Begins the id of the one kind of marker that has peers: see expired-peers.ts. */
export const EXPIRED_PEERS_PREFIX = "~expired:";

const PREFIXES = Object.values(MARKER_PREFIXES);

/** True for an entry of `inboundRules` that is a marker. */
export function isMarker({ ruleId, peerCidrs }: ResolvedRule): boolean {
  if (ruleId.startsWith(EXPIRED_PEERS_PREFIX)) return true;
  return peerCidrs.length === 0 && PREFIXES.some((prefix) => ruleId.startsWith(prefix));
}

/** Returns the ids of a policy's markers with this prefix, without their protocol suffix. */
export function markersOf(policy: WorkloadPolicy | undefined, prefix: string): string[] {
  const ids = policy?.inboundRules.filter(isMarker).map(({ ruleId }) => ruleId.split("/")[0] ?? "");
  return ids?.filter((id) => id.startsWith(prefix)) ?? [];
}
