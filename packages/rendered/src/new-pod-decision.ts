/**
 * A node's policy holds the decision for new pods as markers: inbound rules without peers, whose ids
 * carry the data. Earlier releases store and verify them as rules that match nothing. Authored ids
 * are UUIDs, so no ruleset can forge a marker. See docs/adr/0017-markers-in-node-policies.md.
 */
import type { ResolvedRule, WorkloadPolicy } from "@ringwall/wire";

const PREFIX = "new-pods:";
const ENFORCED = `${PREFIX}enforced`;
const OPEN = `${PREFIX}open:`;

/** What a node does with pods whose policies have not arrived. */
export interface NewPodDecision {
  /** True if the cluster enforces pods, so that even a node without an enforced pod closes new ones. */
  readonly enforcesPods: boolean;
  /** The namespaces in which no rule could restrict a new pod, whatever its name and labels. */
  readonly openNamespaces: ReadonlySet<string>;
}

/** Returns the ids of a decision's markers, without their protocol suffix. */
export function markerIds({ enforcesPods, openNamespaces }: NewPodDecision): string[] {
  return [...(enforcesPods ? [ENFORCED] : []), ...[...openNamespaces].map((name) => OPEN + name)];
}

/** True for an entry of `inboundRules` that is part of the decision. */
export function isMarker({ ruleId, peerCidrs }: ResolvedRule): boolean {
  return peerCidrs.length === 0 && ruleId.startsWith(PREFIX);
}

/** Returns the decision in a node's policy. Without one, no namespace is open. */
export function readNewPodDecision(policy: WorkloadPolicy | undefined): NewPodDecision {
  const markers = policy?.inboundRules.filter(isMarker) ?? [];
  const ids = markers.map(({ ruleId }) => ruleId.split("/")[0] ?? "");
  const open = ids.filter((id) => id.startsWith(OPEN)).map((id) => id.slice(OPEN.length));
  return { enforcesPods: ids.includes(ENFORCED), openNamespaces: new Set(open) };
}
