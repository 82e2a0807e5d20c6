import { create } from "@bufbuild/protobuf";
import {
  icmpPort,
  Protocol,
  protocolOfIpNumber,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { canonical, withVersion } from "../canonical.ts";
import {
  bodyRules,
  type DecisionRule,
  decide,
  decideOne,
  distinctPortRanges,
  distinctProtocols,
  rulesInOrder,
  type Traffic,
} from "./index.ts";

const { ALLOW, DENY, PASS } = RuleAction;
const { INBOUND, OUTBOUND } = RuleDirection;
const TIERS = [RuleTier.ADMIN, RuleTier.ORDINARY, RuleTier.BASELINE, RuleTier.DEFAULT];
const TIE_ORDER: RuleAction[] = [DENY, PASS, ALLOW];
const OSPF = protocolOfIpNumber(89);

interface Rule extends DecisionRule {
  readonly peers: bigint;
}

const direction = fc.constantFrom(INBOUND, OUTBOUND);
const range = fc.tuple(fc.nat(4), fc.nat(2)).map(([start, more]) => ({ start, end: start + more }));
const rules: fc.Arbitrary<Rule[]> = fc.uniqueArray(
  fc
    .record({
      id: fc.stringMatching(/^[a-z]{2}$/),
      direction,
      action: fc.constantFrom(ALLOW, DENY, PASS),
      tier: fc.constantFrom(...TIERS),
      order: fc.nat(1),
      protocol: fc.constantFrom(Protocol.TCP, Protocol.TCP, Protocol.ANY, OSPF),
      ports: fc.array(range, { maxLength: 2 }),
      peers: fc.bigInt(0n, 63n),
    })
    .map((rule) => (rule.protocol === Protocol.TCP ? rule : { ...rule, ports: [] })),
  { selector: (rule) => rule.id, maxLength: 24, size: "max" },
);
const traffic: fc.Arbitrary<Traffic> = fc.record({
  direction,
  protocol: fc.constantFrom(Protocol.TCP, Protocol.TCP, Protocol.UDP, OSPF),
  port: fc.nat(8),
});

/** Evaluates one peer the way the documentation describes it. */
function naive(all: readonly Rule[], packet: Traffic, peer: bigint) {
  const passedBy: Rule[] = [];
  const rank = (rule: Rule) => `${rule.order}${TIE_ORDER.indexOf(rule.action)}${rule.id}`;
  for (const tier of TIERS) {
    const [rule] = all
      .filter((each) => each.tier === tier && each.direction === packet.direction)
      .filter((each) => each.protocol === Protocol.ANY || each.protocol === packet.protocol)
      .filter(
        ({ ports }) =>
          ports.length === 0 ||
          ports.some((it) => it.start <= packet.port && packet.port <= it.end),
      )
      .filter((each) => (each.peers & peer) !== 0n)
      .sort((a, b) => (rank(a) < rank(b) ? -1 : 1));
    if (rule?.action === PASS) passedBy.push(rule);
    else if (rule !== undefined) return { allowed: rule.action === ALLOW, rule, passedBy };
  }
  return { allowed: packet.direction === OUTBOUND, rule: undefined, passedBy };
}

describe("decide", () => {
  it("agrees with a naive evaluator for every peer, and ignores peers outside the given set", async () => {
    await fc.assert(
      fc.property(rules, traffic, fc.bigInt(0n, 63n), (all, packet, peers) => {
        const { allowed, byDefault, steps } = decide(all, packet, peers, (rule) => rule.peers);
        expect((allowed | byDefault) & ~peers).toBe(0n);
        for (let peer = 1n; peer <= peers; peer <<= 1n) {
          if ((peers & peer) === 0n) continue;
          const expected = naive(all, packet, peer);
          expect(decideOne(all, packet, (rule) => (rule.peers & peer) !== 0n)).toEqual(expected);
          expect((allowed & peer) !== 0n).toBe(expected.allowed);
          expect((byDefault & peer) !== 0n).toBe(expected.rule === undefined);
          expect(steps.filter((step) => step.peers & peer).map((step) => step.rule)).toEqual(
            expected.rule === undefined ? expected.passedBy : [...expected.passedBy, expected.rule],
          );
        }
      }),
      { numRuns: 500 },
    );
  });

  it("decides any traffic like the representative of its protocol and port class", async () => {
    await fc.assert(
      fc.property(rules, traffic, (all, packet) => {
        const isListed = distinctProtocols(all).includes(packet.protocol);
        const protocol = isListed ? packet.protocol : Protocol.ANY;
        const ranges = distinctPortRanges(all, protocol);
        const found = ranges.filter(({ start, end }) => start <= packet.port && packet.port <= end);
        const allowed = (each: Traffic) => decide(all, each, 63n, (rule) => rule.peers).allowed;
        expect(found.map(({ start }) => allowed({ ...packet, protocol, port: start }))).toEqual([
          allowed(packet),
        ]);
      }),
    );
  });
});

describe("rulesInOrder", () => {
  const ordered = (ruleId: string, protocol: Protocol, tier: RuleTier, order: number) => ({
    match: { ruleId, protocol },
    direction: INBOUND,
    action: DENY,
    tier,
    order,
  });
  const policy = create(WorkloadPolicySchema, {
    inboundRules: [{ ruleId: "icmp/icmp", protocol: Protocol.ICMP, ports: [{ start: 1, end: 1 }] }],
    orderedRules: [
      ordered("closed-in/any", Protocol.ANY, RuleTier.ORDINARY, 1),
      { ...ordered("ping/icmp", Protocol.ICMP, RuleTier.ADMIN, 5), icmpv6Types: [128] },
      { ...ordered("out/any", Protocol.ANY, RuleTier.ADMIN, 0), direction: OUTBOUND },
    ],
  });

  it("merges both lists for one direction", () => {
    const ids = (each: RuleDirection) => rulesInOrder(policy, each).map((rule) => rule.id);
    expect(ids(INBOUND)).toEqual(["ping/icmp", "icmp/icmp", "closed-in/any"]);
    expect(ids(OUTBOUND)).toEqual(["out/any"]);
  });

  it("converts a rule once for all policies that share it", () => {
    const first = canonical(policy);
    const rules = [...bodyRules(first), ...bodyRules(withVersion(first, 2n))];
    expect([rules.length, new Set(rules).size]).toEqual([8, 4]);
  });

  it("matches ICMP types only in their own IP version", () => {
    const decidedBy = (port: number) =>
      decideOne(
        rulesInOrder(policy, INBOUND),
        { direction: INBOUND, protocol: Protocol.ICMP, port },
        () => true,
      ).rule?.id;
    expect(decidedBy(icmpPort(128, 6))).toBe("ping/icmp");
    expect(decidedBy(icmpPort(128, 4))).toBe("icmp/icmp");
  });
});
