import type {
  ClusterService,
  OrderedRule,
  OutboundRoute,
  PortRange,
  ResolvedRule,
} from "@ringwall/wire";
import { canonical, type PolicyInput } from "./canonical.ts";
import { matchOf } from "./ordered-rule.ts";
import { sameSet } from "./sets.ts";

/**
 * True if two policies have equal canonical forms, ignoring the version. Undefined counts as the
 * empty policy. The comparison is structural, not semantic: two /25 prefixes do not equal their
 * /24.
 */
export function equal(a: PolicyInput | undefined, b: PolicyInput | undefined): boolean {
  if (a === b) return true;
  const left = canonical(a);
  const right = canonical(b);
  return (
    left.mode === right.mode &&
    sameList(left.inboundRules, right.inboundRules, sameRule) &&
    sameList(left.orderedRules, right.orderedRules, sameOrderedRule) &&
    sameList(left.outboundRoutes, right.outboundRoutes, sameRoute)
  );
}

/** True if two canonical rules are equal, ignoring their peers. */
export function sameRuleHead(a: ResolvedRule, b: ResolvedRule): boolean {
  return (
    a.ruleId === b.ruleId && a.protocol === b.protocol && sameList(a.ports, b.ports, samePorts)
  );
}

/** True if two canonical ordered rules are equal, ignoring their peers. */
export function sameOrderedRuleHead(a: OrderedRule, b: OrderedRule): boolean {
  return (
    a.direction === b.direction &&
    a.action === b.action &&
    a.tier === b.tier &&
    a.order === b.order &&
    a.expiresUnixS === b.expiresUnixS &&
    sameList(a.icmpTypes, b.icmpTypes, Object.is) &&
    sameList(a.icmpv6Types, b.icmpv6Types, Object.is) &&
    sameList(a.interfaces ?? [], b.interfaces ?? [], Object.is) &&
    sameList(a.domains ?? [], b.domains ?? [], Object.is) &&
    sameRuleHead(matchOf(a), matchOf(b))
  );
}

/** True if two canonical routes are equal, ignoring the endpoints of their splits. */
export function sameRouteHead(a: OutboundRoute, b: OutboundRoute): boolean {
  return (
    a.outbound === b.outbound &&
    a.route === b.route &&
    a.virtualAddressV4 === b.virtualAddressV4 &&
    a.virtualAddressV6 === b.virtualAddressV6 &&
    a.resetConnections === b.resetConnections &&
    sameService(a.clusterService, b.clusterService) &&
    sameList(
      a.splits,
      b.splits,
      (x, y) => x.key === y.key && x.weight === y.weight && x.port === y.port,
    )
  );
}

function sameService(a: ClusterService | undefined, b: ClusterService | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return sameList(a.addresses, b.addresses, Object.is) && sameList(a.ports, b.ports, Object.is);
}

function sameRule(a: ResolvedRule, b: ResolvedRule): boolean {
  return sameRuleHead(a, b) && sameSet(a.peerCidrs, b.peerCidrs);
}

function sameOrderedRule(a: OrderedRule, b: OrderedRule): boolean {
  return sameOrderedRuleHead(a, b) && sameSet(matchOf(a).peerCidrs, matchOf(b).peerCidrs);
}

/** True if two canonical routes are equal. */
export function sameRoute(a: OutboundRoute, b: OutboundRoute): boolean {
  return (
    sameRouteHead(a, b) && sameList(a.splits, b.splits, (x, y) => sameSet(x.endpoints, y.endpoints))
  );
}

function samePorts(a: PortRange, b: PortRange): boolean {
  return a.start === b.start && a.end === b.end;
}

function sameList<T>(a: readonly T[], b: readonly T[], same: (a: T, b: T) => boolean): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) {
    const left = a[i];
    const right = b[i];
    if (left === right) continue;
    if (left === undefined || right === undefined || !same(left, right)) return false;
  }
  return true;
}
