/** A node's policy holds the decision for new pods, in markers. */
import type { WorkloadPolicy } from "@ringwall/wire";
import { MARKER_PREFIXES, markersOf } from "./markers.ts";

const PREFIX = MARKER_PREFIXES.pods;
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

/** Returns the decision in a node's policy. Without one, no namespace is open. */
export function readNewPodDecision(policy: WorkloadPolicy | undefined): NewPodDecision {
  const ids = markersOf(policy, PREFIX);
  const open = ids.filter((id) => id.startsWith(OPEN)).map((id) => id.slice(OPEN.length));
  return { enforcesPods: ids.includes(ENFORCED), openNamespaces: new Set(open) };
}
