/** Generates random policies for property tests. Small value pools make the policies overlap. */
import { create, type UnknownEnum } from "@bufbuild/protobuf";
import {
  type EnforcementMode,
  type OrderedRule,
  OrderedRuleSchema,
  type OutboundRoute,
  OutboundRouteSchema,
  PortRangeSchema,
  Protocol,
  protocolHasPorts,
  protocolOfIpNumber,
  type ResolvedRule,
  ResolvedRuleSchema,
  RouteSplitSchema,
  RuleAction,
  RuleDirection,
  RuleTier,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import * as fc from "fast-check";

/** Enum numbers that the schema does not define. The casts add protobuf-es's brand for them. */
const LATER = 99 as UnknownEnum;
const NEGATIVE = -1 as UnknownEnum;

/** Peer strings, including several spellings of one host and strings that are not addresses. */
export const peerText = fc.oneof(
  fc.constantFrom("10.0.0.1", "10.0.0.1/32", "::ffff:10.0.0.1", " 10.0.0.2 ", "10.0.0.7/24"),
  fc.constantFrom(
    "FD00::1",
    "fd00:0::1/128",
    "::/0",
    "0.0.0.0/0",
    "nope",
    "",
    "～",
    "😀",
    "\ud800",
  ),
  fc.nat(40).map((n) => `10.1.0.${n}/32`),
  fc.nat(9).map((n) => `2001:db8::${n}/128`),
);

const endpointText = fc.oneof(
  fc.nat(30).map((n) => `tcp/10.2.0.${n}:6379@6379`),
  fc.nat(5).map((n) => `udp/[fd00::${n}]:53@53`),
  fc.constantFrom("～", "😀", ""),
);

const ports = fc.array(
  fc
    .constantFrom([0, 0], [22, 22], [80, 81], [0, 65535])
    .map(([start = 0, end = 0]) => create(PortRangeSchema, { start, end })),
  { maxLength: 2 },
);

/** A rule, rarely in canonical form. */
export const rule: fc.Arbitrary<ResolvedRule> = fc
  .record({
    ruleId: fc.constantFrom("a/tcp", "b/tcp", "a-b/udp", "Z/icmp", "～/tcp", "😀/tcp", ""),
    peerCidrs: fc.array(peerText, { maxLength: 30 }),
    protocol: fc.constantFrom<Protocol[]>(1, 1, 1, 2, LATER, NEGATIVE),
    ports,
  })
  .map((init) => create(ResolvedRuleSchema, init));

const icmpTypes = fc.array(fc.constantFrom(0, 8, 128, 255), { maxLength: 2 });

/** A valid ordered rule, rarely in canonical form. Its id can be that of a `rule`. */
export const orderedRule: fc.Arbitrary<OrderedRule> = fc
  .record({
    match: rule,
    protocol: fc.constantFrom<Protocol[]>(1, 3, 4, 5, protocolOfIpNumber(47)),
    direction: fc.constantFrom(RuleDirection.INBOUND, RuleDirection.OUTBOUND),
    action: fc.constantFrom(RuleAction.ALLOW, RuleAction.DENY, RuleAction.PASS),
    tier: fc.constantFrom(RuleTier.ADMIN, RuleTier.ORDINARY, RuleTier.BASELINE, RuleTier.DEFAULT),
    order: fc.constantFrom(0, 1, 1_000_999),
    icmpTypes,
    icmpv6Types: icmpTypes,
    expiresUnixS: fc.constantFrom(0, 0, 1_800_000_000, 4_000_000_000),
    interfaces: fc.array(fc.constantFrom("wg0", "wg*", "Eth0.7"), { maxLength: 3 }),
    domains: fc.array(fc.constantFrom("a.test", "*.a.test", "_b.test"), { maxLength: 3 }),
  })
  .map(({ match, protocol, interfaces, domains, ...init }) =>
    create(OrderedRuleSchema, {
      ...init,
      ...(init.action === RuleAction.ALLOW &&
        (init.direction === RuleDirection.INBOUND ? { interfaces } : { domains })),
      ...(protocol === Protocol.ICMP ? {} : { icmpTypes: [], icmpv6Types: [] }),
      match: { ...match, protocol, ports: protocolHasPorts(protocol) ? match.ports : [] },
    }),
  );

const split = fc
  .record({
    key: fc.constantFrom("service=demo/redis", "service=demo/redis,version=2", ""),
    weight: fc.constantFrom(0, 10, 90, 0xffff_ffff),
    endpoints: fc.array(endpointText, { maxLength: 25 }),
    port: fc.constantFrom("", "", "", "tcp/80", "udp/53"),
  })
  .map(({ port, ...init }) => create(RouteSplitSchema, { ...init, ...(port && { port }) }));

/** A route, rarely in canonical form. */
export const route: fc.Arbitrary<OutboundRoute> = fc
  .record({
    outbound: fc.constantFrom("demo/redis", "demo/pg", "demo/😀"),
    route: fc.constantFrom("", "", "demo/canary"),
    splits: fc.array(split, { maxLength: 3 }),
    virtualAddressV4: fc.constantFrom("", "240.0.0.1"),
    virtualAddressV6: fc.constantFrom("", "fd00::1"),
    resetConnections: fc.constantFrom(false, false, true),
    clusterService: fc.option(
      fc.record({
        addresses: fc.array(fc.constantFrom("10.96.0.1", "10.96.0.10", "fd96::1"), {
          maxLength: 3,
        }),
        ports: fc.array(fc.constantFrom("tcp/80", "tcp/443", "udp/53"), { maxLength: 3 }),
      }),
      { nil: undefined, freq: 2 },
    ),
  })
  .map(({ clusterService, ...init }) =>
    create(OutboundRouteSchema, { ...init, ...(clusterService && { clusterService }) }),
  );

/** A policy message, rarely in canonical form. */
export const policy: fc.Arbitrary<WorkloadPolicy> = fc
  .record({
    version: fc.oneof(fc.bigInt(0n, 300n), fc.constant(2n ** 64n - 1n)),
    mode: fc.constantFrom<EnforcementMode[]>(0, 1, 2, 3, LATER),
    inboundRules: fc.array(rule, { maxLength: 6 }),
    outboundRoutes: fc.array(route, { maxLength: 4 }),
    orderedRules: fc.array(orderedRule, { maxLength: 3 }),
  })
  .map((init) =>
    create(WorkloadPolicySchema, {
      ...init,
      orderedRules: init.orderedRules.filter(({ match }) =>
        init.inboundRules.every(({ ruleId }) => ruleId !== match?.ruleId),
      ),
    }),
  );

type PolicyPair = readonly [WorkloadPolicy | undefined, WorkloadPolicy | undefined];

/** Two policies that are unrelated (and may be undefined), one edit apart, or equal in body. */
export const policyPair: fc.Arbitrary<PolicyPair> = fc.oneof(
  fc.tuple(fc.option(policy, { nil: undefined }), fc.option(policy, { nil: undefined })),
  fc
    .tuple(policy, fc.array(peerText), fc.array(endpointText), fc.bigInt(0n, 300n))
    .map(
      ([base, peers, endpoints, version]): PolicyPair => [
        base,
        edited(base, peers, endpoints, version),
      ],
    ),
  policy.map((base): PolicyPair => [base, respelled(base)]),
);

/** Returns a policy with an equal body in a different, non-canonical spelling. */
function respelled(base: WorkloadPolicy): WorkloadPolicy {
  return {
    ...base,
    version: base.version / 2n,
    inboundRules: [...base.inboundRules, ...base.inboundRules].map((item) => ({
      ...item,
      peerCidrs: item.peerCidrs.flatMap((peer) => [` ${peer}`, peer]).reverse(),
    })),
  };
}

function edited(
  base: WorkloadPolicy,
  peers: string[],
  endpoints: string[],
  version: bigint,
): WorkloadPolicy {
  return {
    ...base,
    version,
    inboundRules: base.inboundRules.map((item, i) =>
      i % 2 === 0 ? { ...item, peerCidrs: peers } : item,
    ),
    orderedRules: base.orderedRules.map((item, i) =>
      i % 2 === 0 ? { ...item, match: item.match && { ...item.match, peerCidrs: peers } } : item,
    ),
    outboundRoutes: base.outboundRoutes.map((item) => ({
      ...item,
      splits: item.splits.map((part, i) => (i === 0 ? { ...part, endpoints } : part)),
    })),
  };
}
