import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import {
  BodyManifestSchema,
  OrderedRuleSchema,
  PolicyDeltaSchema,
  Protocol,
  protocolOfIpNumber,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import {
  apply,
  assemble,
  canonical,
  content,
  describe as describeChange,
  diff,
  equal,
  marshal,
  provenance,
  references,
  ruleId,
  schemaLevelOf,
  unmarshal,
} from "./index.ts";

type RuleInit = MessageInitShape<typeof OrderedRuleSchema>;

const match = { ruleId: "a/icmp", protocol: Protocol.ICMP, peerCidrs: ["10.0.0.1/32"] };
const DENY = {
  match,
  direction: RuleDirection.OUTBOUND,
  action: RuleAction.DENY,
  tier: RuleTier.ADMIN,
  order: 7,
  icmpTypes: [8],
  icmpv6Types: [128],
};
const withRule = (rule: RuleInit) => create(WorkloadPolicySchema, { orderedRules: [rule] });
const plain = create(WorkloadPolicySchema, { inboundRules: [match] });

describe("ordered rules", () => {
  it.each<[string, object]>([
    ["no match", { match: undefined }],
    ["unknown direction 0", { direction: 0 }],
    ["unknown action 4", { action: 4 }],
    ["unknown tier 6", { tier: 6 }],
    ["not an outbound deny or pass", { tier: RuleTier.RECEIVER, action: RuleAction.ALLOW }],
    ["unknown protocol 1006", { match: { ...match, protocol: 1006 } }],
    ["ports, but", { match: { ...match, ports: [{ start: 1, end: 1 }] } }],
    ["ICMP types, but", { match: { ...match, protocol: Protocol.ANY } }],
    ["ICMP type 256", { icmpTypes: [256] }],
  ])("are refused in snapshots and deltas: %s", (message, fields) => {
    const value = create(OrderedRuleSchema, { ...DENY, ...fields });
    expect(() => unmarshal(toBinary(WorkloadPolicySchema, withRule(value)))).toThrow(message);
    const changes = [{ change: { case: "upsertOrderedRule", value } } as const];
    expect(() => apply(undefined, create(PolicyDeltaSchema, { changes }))).toThrow(
      expect.objectContaining({ code: "malformed-change" }),
    );
  });

  it.each<object>([
    { direction: RuleDirection.INBOUND },
    { action: RuleAction.PASS },
    { tier: RuleTier.BASELINE },
    { order: 8 },
    { icmpTypes: [] },
    { icmpv6Types: [129] },
  ])("are replaced when only %j changes", (fields) => {
    const [before, after] = [withRule(DENY), withRule({ ...DENY, ...fields })];
    expect(equal(before, after)).toBe(false);
    expect(content(before).digest).not.toBe(content(after).digest);
    expect(diff(before, after).map(({ change }) => change.case)).toEqual(["upsertOrderedRule"]);
  });

  it("cannot share an id with an inbound rule", () => {
    expect(() => canonical({ ...withRule(DENY), inboundRules: plain.inboundRules })).toThrow(
      /"a\/icmp" is used by both/,
    );
  });

  it("move between the lists with a single upsert", () => {
    expect(diff(plain, withRule(DENY)).map(describeChange)).toEqual([
      "upsert rule a/icmp icmp ports=any peers=1 types=echo-request outbound deny tier=admin order=7",
    ]);
    expect(diff(withRule(DENY), plain).map(({ change }) => change.case)).toEqual(["upsertRule"]);
  });

  it("are stored in the manifest, which refers to their peer sets", () => {
    const { digest, objects } = content(withRule(DENY));
    const manifest = objects.get(digest) ?? new Uint8Array();
    expect(toBinary(BodyManifestSchema, fromBinary(BodyManifestSchema, manifest))).toEqual(
      manifest,
    );
    expect([...references(manifest), digest]).toEqual([...objects.keys()]);
    expect(assemble(manifest, (each) => objects.get(each), 0n)).toEqual(canonical(withRule(DENY)));
  });

  it("raise the schema level, and a missing list counts as empty", () => {
    const { orderedRules: _, ...released } = plain;
    expect(marshal(released)).toEqual(marshal(plain));
    expect([released, plain, withRule(DENY)].map(schemaLevelOf)).toEqual([1, 1, 2]);
  });

  it("have ids that name any protocol", () => {
    for (const protocol of [Protocol.ANY, Protocol.SCTP, protocolOfIpNumber(89)]) {
      expect(provenance(ruleId("r", protocol))).toEqual({ authoredId: "r", protocol });
    }
    expect(ruleId("r", protocolOfIpNumber(89))).toBe("r/ip-89");
  });
});

describe("interfaces and domains", () => {
  const OUT = { ...DENY, action: RuleAction.ALLOW };
  const IN = { ...OUT, direction: RuleDirection.INBOUND };

  it.each<[RuleInit, string]>([
    [{ ...IN, interfaces: ["wg0", "tun*", "wg0"] }, "interfaces=tun*,wg0 inbound allow"],
    [{ ...OUT, domains: ["a.test", "*.b.test"] }, "domains=*.b.test,a.test outbound allow"],
  ])("need schema level 3, and are described in a change (%#)", (rule, text) => {
    const [before, after] = [withRule({ ...rule, interfaces: [], domains: [] }), withRule(rule)];
    expect([before, after].map(schemaLevelOf)).toEqual([2, 3]);
    expect(diff(before, after).map(describeChange)).toEqual([expect.stringContaining(text)]);
  });

  it.each<[string, RuleInit]>([
    ["is not an outbound allow rule", { ...DENY, domains: ["a.test"] }],
    ["is not an inbound allow rule", { ...OUT, interfaces: ["wg0"] }],
    ["invalid name", { ...OUT, domains: ["A.test"] }],
    ["invalid name", { ...IN, interfaces: ['wg0" accept'] }],
  ])("are refused with: %s", (message, rule) => {
    expect(() => canonical(withRule(rule))).toThrow(message);
  });

  it("may be missing from a rule that a program built for schema level 2", () => {
    const [old, current] = [withRule(DENY), withRule(DENY)];
    for (const rule of old.orderedRules) {
      for (const key of ["interfaces", "domains"]) Reflect.deleteProperty(rule, key);
    }
    expect([equal(old, current), schemaLevelOf(old), diff(old, current)]).toEqual([true, 2, []]);
    expect([marshal(old), content(old)]).toEqual([marshal(current), content(current)]);
  });
});
