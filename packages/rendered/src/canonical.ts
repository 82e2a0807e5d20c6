import { compareBytes } from "@ringwall/byte-order";
import {
  type ClusterService,
  EnforcementMode,
  type OrderedRule,
  type OutboundRoute,
  type PortRange,
  type ResolvedRule,
  type RouteSplit,
  type WorkloadPolicy,
} from "@ringwall/wire";
import {
  type Canonical,
  isCanonicalMessage,
  messageDigest,
  rememberMessageDigest,
  sealMessage,
} from "./brand.ts";
import { RenderedError } from "./errors.ts";
import { checkedMatch, orderedRuleId } from "./ordered-rule.ts";
import { endpointSet, peerSet, union } from "./sets.ts";
import { wellFormed } from "./well-formed.ts";

const U32_MAX = 0xffff_ffff;

/** A policy in any form. A missing list of ordered rules counts as empty. */
export type PolicyInput = Omit<WorkloadPolicy, "orderedRules"> &
  Partial<Pick<WorkloadPolicy, "orderedRules">>;

/** Shared by all policies without ordered rules, to save an array for each. */
const NO_ORDERED_RULES: readonly Canonical<OrderedRule>[] = [];

/** The fields of a canonical policy. */
interface PolicyDeps {
  /** u64. */
  readonly version: bigint;
  readonly mode: EnforcementMode;
  readonly rules: readonly Canonical<ResolvedRule>[];
  readonly orderedRules: readonly Canonical<OrderedRule>[];
  readonly routes: readonly Canonical<OutboundRoute>[];
}

const EMPTY = policyOf({
  version: 0n,
  mode: EnforcementMode.VISIBILITY,
  rules: [],
  orderedRules: [],
  routes: [],
});

/** Returns the empty policy: version 0, visibility mode, no rules and no routes. */
export function empty(): Canonical<WorkloadPolicy> {
  return EMPTY;
}

/**
 * Returns the canonical form of a policy, or `empty()` for undefined.
 * - Rules are sorted by id and routes by outbound, in byte order. Of duplicates, the last one wins.
 * - Peers are normalised. Peers, endpoints, ports and ICMP types are sorted and deduplicated.
 * - Splits are sorted by key. Splits with equal keys are merged: their weights add up (capped at
 *   2^32 - 1), their endpoints are combined, and the first one's port counts.
 *
 * Nothing else is merged, and only ordered rules are validated. A `Canonical` policy is returned as
 * is. Any other is copied, never modified; if it is already in canonical form, that takes one pass
 * over its strings.
 *
 * @throws RenderedError `malformed-policy` if an ordered rule is invalid (see
 * `canonicalOrderedRule`) or has the id of an inbound rule
 */
export function canonical(policy: PolicyInput | undefined): Canonical<WorkloadPolicy> {
  if (policy === undefined) return EMPTY;
  // The cast is safe: a canonical policy always has its list of ordered rules.
  if (isCanonicalMessage(policy)) return policy as Canonical<WorkloadPolicy>;
  const rules = keyed(policy.inboundRules.map(canonicalRule), (rule) => rule.ruleId);
  const orderedRules = keyed((policy.orderedRules ?? []).map(canonicalOrderedRule), orderedRuleId);
  if (orderedRules.length > 0) checkDistinctIds(rules, orderedRules);
  return policyOf({
    version: policy.version,
    mode: policy.mode,
    rules,
    orderedRules,
    routes: keyed(policy.outboundRoutes.map(canonicalRoute), (route) => route.outbound),
  });
}

/** Refuses an id that is in both lists, because dropping either rule could lift a denial. */
function checkDistinctIds(rules: readonly ResolvedRule[], ordered: readonly OrderedRule[]): void {
  const ids = new Set(ordered.map(orderedRuleId));
  const twice = rules.find((rule) => ids.has(rule.ruleId));
  if (twice === undefined) return;
  throw new RenderedError(
    "malformed-policy",
    `rule id "${twice.ruleId}" is used by both an inbound rule and an ordered rule`,
  );
}

/** Returns the policy with a different version. The copy shares the body and its cached digest. */
export function withVersion(
  policy: Canonical<WorkloadPolicy>,
  version: bigint,
): Canonical<WorkloadPolicy> {
  if (policy.version === version) return policy;
  const renamed = sealMessage<WorkloadPolicy>({
    $typeName: "ringwall.v1.WorkloadPolicy",
    version,
    mode: policy.mode,
    inboundRules: policy.inboundRules,
    outboundRoutes: policy.outboundRoutes,
    orderedRules: policy.orderedRules,
  });
  const digest = messageDigest(policy);
  if (digest !== undefined) rememberMessageDigest(renamed, digest);
  return renamed;
}

/** Builds a policy from canonical parts. Rules and routes must be sorted and unique. */
export function policyOf(deps: PolicyDeps): Canonical<WorkloadPolicy> {
  const orderedRules = deps.orderedRules.length === 0 ? NO_ORDERED_RULES : deps.orderedRules;
  return sealMessage<WorkloadPolicy>({
    $typeName: "ringwall.v1.WorkloadPolicy",
    version: deps.version,
    mode: deps.mode,
    // The generated type has mutable arrays, but a canonical message is never mutated.
    inboundRules: deps.rules as Canonical<ResolvedRule>[],
    outboundRoutes: deps.routes as Canonical<OutboundRoute>[],
    orderedRules: orderedRules as Canonical<OrderedRule>[],
  });
}

/** Returns the canonical form of one rule; see `canonical`. */
export function canonicalRule(rule: ResolvedRule): Canonical<ResolvedRule> {
  if (isCanonicalMessage(rule)) return rule;
  return sealMessage<ResolvedRule>({
    $typeName: "ringwall.v1.ResolvedRule",
    ruleId: wellFormed(rule.ruleId),
    peerCidrs: peerSet(rule.peerCidrs),
    protocol: rule.protocol,
    ports: canonicalPorts(rule.ports),
  });
}

/**
 * Returns the canonical form of one ordered rule; see `canonical`.
 *
 * @throws RenderedError `malformed-policy` if the match is missing, if the direction, action, tier
 * or protocol is unknown, or if the ports or ICMP types do not suit the protocol
 */
export function canonicalOrderedRule(rule: OrderedRule): Canonical<OrderedRule> {
  if (isCanonicalMessage(rule)) return rule;
  return sealMessage<OrderedRule>({
    $typeName: "ringwall.v1.OrderedRule",
    match: canonicalRule(checkedMatch(rule)),
    direction: rule.direction,
    action: rule.action,
    tier: rule.tier,
    order: rule.order,
    icmpTypes: ascending(rule.icmpTypes),
    icmpv6Types: ascending(rule.icmpv6Types),
    interfaces: inByteOrder(rule.interfaces),
    domains: inByteOrder(rule.domains),
    expiresUnixS: rule.expiresUnixS ?? 0,
  });
}

function inByteOrder(texts: readonly string[] = []): string[] {
  return [...new Set(texts)].sort(compareBytes);
}

function ascending(numbers: readonly number[]): number[] {
  return [...new Set(numbers)].sort((a, b) => a - b);
}

/** Returns a copy of the rule with its peers replaced. */
export function withPeers(
  rule: Canonical<ResolvedRule>,
  peers: Canonical<string[]>,
): Canonical<ResolvedRule> {
  return sealMessage<ResolvedRule>({
    $typeName: "ringwall.v1.ResolvedRule",
    ruleId: rule.ruleId,
    peerCidrs: peers,
    protocol: rule.protocol,
    ports: rule.ports,
  });
}

/** Returns the canonical form of one outbound route; see `canonical`. */
export function canonicalRoute(route: OutboundRoute): Canonical<OutboundRoute> {
  if (isCanonicalMessage(route)) return route;
  return sealMessage<OutboundRoute>({
    $typeName: "ringwall.v1.OutboundRoute",
    outbound: wellFormed(route.outbound),
    route: wellFormed(route.route),
    splits: canonicalSplits(route.splits),
    virtualAddressV4: wellFormed(route.virtualAddressV4),
    virtualAddressV6: wellFormed(route.virtualAddressV6),
    ...(route.clusterService && { clusterService: canonicalService(route.clusterService) }),
    // The field is missing from a route that was built with the types of schema level 4.
    resetConnections: route.resetConnections === true,
  });
}

function canonicalService({ addresses, ports }: ClusterService): Canonical<ClusterService> {
  const sorted = (texts: readonly string[]) =>
    [...new Set(texts.map(wellFormed))].sort(compareBytes);
  return sealMessage<ClusterService>({
    $typeName: "ringwall.v1.ClusterService",
    addresses: sorted(addresses),
    ports: sorted(ports),
  });
}

/** Returns a copy of the route with the endpoints of one split replaced. */
export function withEndpoints(
  route: Canonical<OutboundRoute>,
  splitKey: string,
  endpoints: Canonical<string[]>,
): Canonical<OutboundRoute> {
  return sealMessage<OutboundRoute>({
    $typeName: "ringwall.v1.OutboundRoute",
    outbound: route.outbound,
    route: route.route,
    splits: route.splits.map((split) =>
      split.key === splitKey ? splitOf(split, endpoints) : split,
    ),
    virtualAddressV4: route.virtualAddressV4,
    virtualAddressV6: route.virtualAddressV6,
    ...(route.clusterService && { clusterService: route.clusterService }),
    resetConnections: route.resetConnections,
  });
}

function splitOf(
  { key, weight, port }: Pick<RouteSplit, "key" | "weight" | "port">,
  endpoints: Canonical<string[]>,
): Canonical<RouteSplit> {
  return sealMessage<RouteSplit>({
    $typeName: "ringwall.v1.RouteSplit",
    key,
    weight,
    endpoints,
    ...(port !== undefined && { port: wellFormed(port) }),
  });
}

function canonicalSplits(splits: readonly RouteSplit[]): Canonical<RouteSplit>[] {
  const byKey = new Map<string, Canonical<RouteSplit>>();
  for (const split of splits) {
    const key = wellFormed(split.key);
    const endpoints = endpointSet(split.endpoints);
    const same = byKey.get(key);
    const joined =
      same === undefined
        ? splitOf({ ...split, key }, endpoints)
        : splitOf(
            { ...same, weight: Math.min(same.weight + split.weight, U32_MAX) },
            union(endpointSet(same.endpoints), endpoints, "endpoints"),
          );
    byKey.set(key, joined);
  }
  return [...byKey.values()].sort((a, b) => compareBytes(a.key, b.key));
}

function canonicalPorts(ports: readonly PortRange[]): PortRange[] {
  // Most rules have a single range, and sorting even that has a cost.
  const sorted =
    ports.length < 2 ? ports : ports.toSorted((a, b) => a.start - b.start || a.end - b.end);
  const unique: PortRange[] = [];
  for (const { start, end } of sorted) {
    const last = unique.at(-1);
    if (last?.start === start && last.end === end) continue;
    unique.push(sealMessage<PortRange>({ $typeName: "ringwall.v1.PortRange", start, end }));
  }
  return unique;
}

/** Sorts items by key in byte order. Of items with equal keys, the last one wins. */
function keyed<T>(items: readonly T[], keyOf: (item: T) => string): readonly T[] {
  let previous: string | undefined;
  const inOrder = items.every((item) => {
    const key = keyOf(item);
    const above = previous === undefined || compareBytes(previous, key) < 0;
    previous = key;
    return above;
  });
  if (inOrder) return items;
  const byKey = new Map(items.map((item) => [keyOf(item), item]));
  return [...byKey.values()].sort((a, b) => compareBytes(keyOf(a), keyOf(b)));
}
