import { compareBytes } from "@ringwall/byte-order";
import type {
  DeltaChange,
  OutboundRoute,
  PolicyDelta,
  ResolvedRule,
  RouteSplit,
  WorkloadPolicy,
} from "@ringwall/wire";
import { canonical, type PolicyInput } from "./canonical.ts";
import { sameOrderedRuleHead, sameRouteHead, sameRuleHead } from "./equal.ts";
import { matchOf, orderedRuleId } from "./ordered-rule.ts";
import { setDifference } from "./set-difference.ts";
import { endpointSet, peerSet } from "./sets.ts";

type Change = DeltaChange["change"];

/**
 * Returns the changes that turn one policy body into another. The list is empty if and only if the
 * policies are `equal`.
 *
 * The mode comes first, then inbound rules by id, ordered rules by id, and routes by outbound. A
 * rule or route that differs only in its peers or endpoints gets an add change followed by a remove
 * change; any other difference is an upsert or a removal. A rule that loses every peer is kept, and
 * one that moves to the other list gets only an upsert. The changes share structure with the
 * canonical policies, so treat them as read-only.
 */
export function diff(from: PolicyInput | undefined, to: PolicyInput | undefined): DeltaChange[] {
  const changes: Change[] = [];
  if (from !== to) {
    const earlier = canonical(from);
    const later = canonical(to);
    if (earlier.mode !== later.mode) changes.push({ case: "setMode", value: later.mode });
    diffInboundRules(earlier, later, changes);
    diffOrderedRules(earlier, later, changes);
    diffRoutes(earlier.outboundRoutes, later.outboundRoutes, changes);
  }
  return changes.map((change) => ({ $typeName: "ringwall.v1.DeltaChange", change }));
}

/** Returns the `diff` of two policies as a PolicyDelta with their version numbers. */
export function delta(from: PolicyInput | undefined, to: PolicyInput | undefined): PolicyDelta {
  const earlier = canonical(from);
  const later = canonical(to);
  return {
    $typeName: "ringwall.v1.PolicyDelta",
    fromVersion: earlier.version,
    toVersion: later.version,
    changes: diff(earlier, later),
  };
}

function diffInboundRules(from: WorkloadPolicy, to: WorkloadPolicy, changes: Change[]): void {
  let orderedIds: ReadonlySet<string> | undefined;
  walk(
    from.inboundRules,
    to.inboundRules,
    (rule) => rule.ruleId,
    (earlier, later) => {
      if (later === undefined) {
        orderedIds ??= new Set(to.orderedRules.map(orderedRuleId));
        if (earlier !== undefined && !orderedIds.has(earlier.ruleId)) {
          changes.push({ case: "removeRuleId", value: earlier.ruleId });
        }
      } else if (earlier === undefined || !sameRuleHead(earlier, later)) {
        changes.push({ case: "upsertRule", value: later });
      } else if (earlier.peerCidrs !== later.peerCidrs) {
        diffPeers(earlier, later, changes);
      }
    },
  );
}

function diffOrderedRules(from: WorkloadPolicy, to: WorkloadPolicy, changes: Change[]): void {
  let inboundIds: ReadonlySet<string> | undefined;
  walk(from.orderedRules, to.orderedRules, orderedRuleId, (earlier, later) => {
    if (later === undefined) {
      inboundIds ??= new Set(to.inboundRules.map((rule) => rule.ruleId));
      if (earlier !== undefined && !inboundIds.has(orderedRuleId(earlier))) {
        changes.push({ case: "removeRuleId", value: orderedRuleId(earlier) });
      }
    } else if (earlier === undefined || !sameOrderedRuleHead(earlier, later)) {
      changes.push({ case: "upsertOrderedRule", value: later });
    } else {
      diffPeers(matchOf(earlier), matchOf(later), changes);
    }
  });
}

function diffPeers(from: ResolvedRule, to: ResolvedRule, changes: Change[]): void {
  const difference = setDifference(peerSet(from.peerCidrs), peerSet(to.peerCidrs), "peers");
  if (difference === undefined) return;
  const change = (peerCidrs: string[]) =>
    ({ $typeName: "ringwall.v1.PeerChange", ruleId: to.ruleId, peerCidrs }) as const;
  if (difference.added.length > 0) {
    changes.push({ case: "addPeers", value: change(difference.added) });
  }
  if (difference.removed.length > 0) {
    changes.push({ case: "removePeers", value: change(difference.removed) });
  }
}

function diffRoutes(
  from: readonly OutboundRoute[],
  to: readonly OutboundRoute[],
  changes: Change[],
): void {
  walk(
    from,
    to,
    (route) => route.outbound,
    (earlier, later) => {
      if (later === undefined) {
        if (earlier !== undefined) {
          changes.push({ case: "removeOutbound", value: earlier.outbound });
        }
      } else if (earlier === undefined || !sameRouteHead(earlier, later)) {
        changes.push({ case: "upsertRoute", value: later });
      } else {
        later.splits.forEach((split, i) => {
          diffEndpoints(later.outbound, earlier.splits[i], split, changes);
        });
      }
    },
  );
}

function diffEndpoints(
  outbound: string,
  from: RouteSplit | undefined,
  to: RouteSplit,
  changes: Change[],
): void {
  const difference = setDifference(
    endpointSet(from?.endpoints ?? []),
    endpointSet(to.endpoints),
    "endpoints",
  );
  if (difference === undefined) return;
  const change = (endpoints: string[]) =>
    ({
      $typeName: "ringwall.v1.EndpointChange",
      outbound,
      splitKey: to.key,
      endpoints,
    }) as const;
  if (difference.added.length > 0) {
    changes.push({ case: "addEndpoints", value: change(difference.added) });
  }
  if (difference.removed.length > 0) {
    changes.push({ case: "removeEndpoints", value: change(difference.removed) });
  }
}

/** Merge-joins two lists sorted by key in byte order. Skips pairs that are the same object. */
function walk<T extends object>(
  from: readonly T[],
  to: readonly T[],
  keyOf: (item: T) => string,
  visit: (earlier: T | undefined, later: T | undefined) => void,
): void {
  if (from === to) return;
  let i = 0;
  let j = 0;
  for (;;) {
    const earlier = from[i];
    const later = to[j];
    if (earlier === undefined) {
      if (later === undefined) return;
      visit(undefined, later);
      j++;
    } else if (later === undefined) {
      visit(earlier, undefined);
      i++;
    } else {
      const order = earlier === later ? 0 : compareBytes(keyOf(earlier), keyOf(later));
      if (order < 0) visit(earlier, undefined);
      else if (order > 0) visit(undefined, later);
      else if (earlier !== later) visit(earlier, later);
      if (order <= 0) i++;
      if (order >= 0) j++;
    }
  }
}
