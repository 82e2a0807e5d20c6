import { create, type MessageInitShape } from "@bufbuild/protobuf";
import {
  evaluateFlows,
  formatTransaction,
  parseAlwaysAccept,
  parseAlwaysSend,
} from "@ringwall/nftables";
import { bodyDigest, canonical } from "@ringwall/rendered";
import {
  EnforcementMode,
  FlowVerdict,
  icmpTypesOfPorts,
  type OrderedRuleSchema,
  Protocol,
  parseProtocolPorts,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { compileNftables, compileRuleset } from "./compile.ts";
import { planIncrementalUpdate } from "./incremental-update.ts";

const { ALLOW, DENY, PASS } = RuleAction;
const { ADMIN, ORDINARY, BASELINE } = RuleTier;
const { INBOUND, OUTBOUND } = RuleDirection;
const EVERYBODY = ["0.0.0.0/0", "::/0"];

type Rule = MessageInitShape<typeof OrderedRuleSchema>;

function rule(
  ruleId: string,
  [direction, tier, order, action]: [RuleDirection, RuleTier, number, RuleAction],
  traffic: string,
  peerCidrs: string[],
): Rule {
  const parsed = parseProtocolPorts(traffic);
  if (typeof parsed === "string") throw new Error(parsed);
  const { protocol, ports } = parsed;
  const isIcmp = protocol === Protocol.ICMP;
  const match = { ruleId, protocol, peerCidrs, ports: isIcmp ? [] : [...ports] };
  const { icmpTypes, icmpv6Types } = icmpTypesOfPorts(isIcmp ? ports : []);
  const types = { icmpTypes: [...icmpTypes], icmpv6Types: [...icmpv6Types] };
  return { match, direction, tier, order, action, ...types };
}

function policy(orderedRules: Rule[], webPeers = ["10.0.0.0/8"]) {
  const ports = [{ start: 80, end: 80 }];
  const inboundRules = [{ ruleId: "web/tcp", protocol: Protocol.TCP, ports, peerCidrs: webPeers }];
  const mode = EnforcementMode.ENFORCED;
  return canonical(create(WorkloadPolicySchema, { version: 7n, mode, inboundRules, orderedRules }));
}

const FULL = policy([
  rule("ops/any", [INBOUND, ADMIN, 0, PASS], "any", ["10.9.1.0/24"]),
  rule("lab/any", [INBOUND, ADMIN, 1, DENY], "any", ["10.9.0.0/16", "10.1.0.7/32"]),
  rule("alt/tcp", [INBOUND, ADMIN, 2, DENY], "tcp/8080", ["10.0.0.0/8"]),
  rule("ha/vrrp", [INBOUND, ORDINARY, 0, ALLOW], "vrrp", ["10.0.0.2/32"]),
  rule("sig/sctp", [INBOUND, ORDINARY, 0, ALLOW], "sctp/3868", ["fd00::2/128"]),
  rule("ping/icmp", [INBOUND, BASELINE, 0, ALLOW], "icmp/echo-request", EVERYBODY),
  rule("db/tcp", [OUTBOUND, ORDINARY, 0, ALLOW], "tcp/5432", ["10.0.0.3/32"]),
  rule("closed-out/any", [OUTBOUND, ORDINARY, 1, DENY], "any", EVERYBODY),
]);

it("compiles ordered rules to the golden script", async () => {
  const script = compileNftables(FULL, {
    alwaysAccept: parseAlwaysAccept("tcp/22,esp"),
    alwaysSend: parseAlwaysSend("udp/53,tcp/53,udp/123"),
    agent: { uid: 990, ports: [4222] },
  });
  await expect(script).toMatchFileSnapshot("golden/ordered.golden.nft");
});

describe("rules with interfaces and domains", () => {
  const named = (interfaces: string[], domains: string[], webPeers?: string[]) =>
    policy(
      [
        {
          ...rule("vpn/tcp", [INBOUND, ORDINARY, 0, ALLOW], "tcp/9100", ["10.7.0.0/24"]),
          interfaces,
        },
        { ...rule("api/tcp", [OUTBOUND, ORDINARY, 0, ALLOW], "tcp/443", ["10.0.0.3/32"]), domains },
        rule("closed-out/any", [OUTBOUND, ORDINARY, 1, DENY], "any", EVERYBODY),
      ],
      webPeers,
    );

  it("compile to the golden script", async () => {
    const script = compileNftables(named(["tailscale*", "wg0"], ["*.example.net"]), {});
    await expect(script).toMatchFileSnapshot("golden/names.golden.nft");
  });

  it("are rewritten only if their names change", () => {
    const from = compileRuleset(named(["wg0"], ["a.test"]), {});
    const scopeOf = (...next: Parameters<typeof named>) =>
      planIncrementalUpdate(named(...next), {}, from)?.scope;
    expect(scopeOf(["wg1"], ["a.test"])).toBe("rules");
    expect(scopeOf(["wg0"], ["b.test"])).toBe("rules");
    expect(scopeOf(["wg0"], ["a.test"], [])).toBe("elements");
  });

  it("add the chains for open connections only while the policy is enforced", () => {
    const enforced = named(["wg0"], []);
    const simulated = canonical({ ...enforced, mode: EnforcementMode.SIMULATION });
    expect(compileNftables(simulated, {})).not.toContain("interfaces_");
    const update = planIncrementalUpdate(enforced, {}, compileRuleset(simulated, {}));
    expect(update?.ruleset.chains).toEqual(compileRuleset(enforced, {}).chains);
  });

  it("are refused with more than 1,024 patterns", () => {
    const domains = Array.from({ length: 1025 }, (_, at) => `n${at}.test`);
    expect(() => compileRuleset(named([], domains), {})).toThrow("1025 domains, but at most 1024");
  });
});

it("matches the port ranges of a deny rule without a set", () => {
  const ports = [
    { start: 20, end: 23 },
    { start: 80, end: 80 },
  ];
  const match = { ruleId: "old/tcp", protocol: Protocol.TCP, ports, peerCidrs: ["10.0.0.1/32"] };
  const denial = { match, direction: INBOUND, tier: ADMIN, action: DENY };
  expect(compileNftables(policy([denial]), {})).toContain(
    "@r0_hosts4 meta l4proto 6 th dport 20-80 th dport != 24-79 counter goto denied_in",
  );
});

it("lets the agent reach NATS at a port that the host translates to another", () => {
  expect(compileNftables(FULL, { agent: { uid: 990, ports: [30422] } })).toContain(
    "meta skuid 990 ct status dnat meta l4proto 6 ct original proto-dst 30422 counter accept",
  );
});

const scriptsOf = (update) =>
  (update?.transactions ?? []).map((each) => formatTransaction("inet ringwall", each));

describe("an incremental update with deny rules", () => {
  const guardrail = (action: RuleAction, peers: string[]) =>
    rule("guard/any", [INBOUND, ADMIN, 0, action], "any", peers);
  const plan = (from: typeof FULL, to: typeof FULL) =>
    scriptsOf(planIncrementalUpdate(to, {}, compileRuleset(from, {})));
  const [a, b, c] = ["10.0.0.1/32", "10.0.0.2/32", "10.0.0.3/32"];

  it("adds to deny sets first, removes from them last, and changes the digest last", () => {
    const to = policy([guardrail(DENY, [b])], [b, c]);
    const [first, second, ...more] = plan(policy([guardrail(DENY, [a])], [a, c]), to);
    expect(first).toBe(
      "add element inet ringwall r0_hosts4 { 10.0.0.2 }\n" +
        "delete element inet ringwall r1_hosts4 { 10.0.0.1 }\n",
    );
    expect(second).toContain(
      "add element inet ringwall r1_hosts4 { 10.0.0.2 }\n" +
        "delete element inet ringwall r0_hosts4 { 10.0.0.1 }\n",
    );
    expect([second?.includes(bodyDigest(to)), more]).toEqual([true, []]);
  });

  it.each([
    ["a pass rule whose peers change", PASS, [a], [a, b]],
    ["a deny rule that exchanges prefixes", DENY, ["10.1.0.0/24"], ["10.1.0.0/16"]],
  ])("fills new sets in advance for %s", (_what, action, before, after) => {
    const closed = rule("closed-in/any", [INBOUND, ORDINARY, 1, DENY], "any", EVERYBODY);
    const having = (peers: string[]) => policy([guardrail(action, peers), closed]);
    const [first, second] = plan(having(before), having(after));
    expect(first).toMatch(/^table inet ringwall \{\n {2}set r3_\w+ .*\n\}\s*$/);
    expect(second).toContain("delete set inet ringwall r0_");
    expect(second).not.toContain("element");
  });
});

describe("a policy with a pass rule and no deny rule", () => {
  // The default denies the passed prefix, so the allow rule must never be reached without it.
  const passing = (prefix: string) =>
    policy([
      rule("skip/any", [INBOUND, ADMIN, 0, PASS], "any", [prefix]),
      rule("ops/any", [INBOUND, ADMIN, 1, ALLOW], "any", ["10.9.0.1/32"]),
    ]);

  it("fills the new set of the pass rule before it switches to it", () => {
    const from = compileRuleset(passing("10.9.0.0/24"), {});
    const [first, second] = scriptsOf(planIncrementalUpdate(passing("10.9.0.0/16"), {}, from));
    expect(first).toMatch(/^table inet ringwall \{\n {2}set r3_nets4 .*\n\}\s*$/);
    expect(second).toContain("@r3_nets4 counter return");
  });

  it("denies new connections until a full load is complete", () => {
    expect(compileNftables(passing("10.9.0.0/24"), {})).toContain("!= @loaded4 goto denied_in");
  });
});

describe("evaluateFlows with ordered rules", () => {
  const { ALLOWED, NOT_ALLOWED, UNSPECIFIED, ALWAYS_ACCEPTED } = FlowVerdict;

  it.each([
    ["a denied prefix", INBOUND, "10.9.0.1/32", 6, 80, NOT_ALLOWED, "lab/any"],
    ["a prefix that passes the denial", INBOUND, "10.9.1.1/32", 6, 80, ALLOWED, "web/tcp"],
    ["an aggregate with one denied host", INBOUND, "10.1.0.0/24", 6, 80, UNSPECIFIED, ""],
    ["VRRP", INBOUND, "10.0.0.2/32", 112, 0, ALLOWED, "ha/vrrp"],
    ["an always-accept protocol", INBOUND, "10.9.0.1/32", 50, 0, ALWAYS_ACCEPTED, ""],
    ["ICMP of which one type is allowed", INBOUND, "10.0.0.2/32", 1, 0, UNSPECIFIED, ""],
    ["ICMP of which every type is denied", INBOUND, "10.9.0.1/32", 1, 0, NOT_ALLOWED, "lab/any"],
    ["SCTP without a recorded port", INBOUND, "fd00::2/128", 132, 0, UNSPECIFIED, ""],
    ["an allowed destination", OUTBOUND, "10.0.0.3/32", 6, 5432, ALLOWED, "db/tcp"],
    ["another destination", OUTBOUND, "10.0.0.4/32", 6, 5432, NOT_ALLOWED, "closed-out/any"],
  ])("decides %s", (_what, direction, cidr, protocol, port, verdict, id) => {
    const [source = "", length] = cidr.split("/");
    const flow = { source, length: Number(length), protocol, port };
    const [ruleId, deniedBy] = verdict === ALLOWED ? [id, ""] : ["", id];
    expect(evaluateFlows(FULL, parseAlwaysAccept("esp"), [flow], direction)).toEqual([
      { verdict, ruleId, deniedBy },
    ]);
  });

  it("denies a redirected flow if an earlier rule denies either of its ports", () => {
    const flow = { source: "10.0.0.9", length: 32, protocol: 6 };
    const flows = [
      { ...flow, port: 80, dialledPort: 8080 },
      { ...flow, port: 8080, dialledPort: 80 },
      { ...flow, port: 81, dialledPort: 80 },
    ];
    const verdicts = evaluateFlows(FULL, [], flows).map(({ verdict }) => verdict);
    expect(verdicts).toEqual([NOT_ALLOWED, NOT_ALLOWED, ALLOWED]);
  });
});
