import { create } from "@bufbuild/protobuf";
import {
  FlowVerdict,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { parseAlwaysAccept, trafficOf } from "../rules/always-accept.ts";
import { evaluateFlows } from "./evaluate-flows.ts";

const range = { $typeName: "ringwall.v1.PortRange", start: 80, end: 90 } as const;
const rule = { $typeName: "ringwall.v1.ResolvedRule" } as const;
const POLICY = create(WorkloadPolicySchema, {
  inboundRules: [
    {
      ...rule,
      ruleId: "web/tcp",
      protocol: Protocol.TCP,
      ports: [range],
      peerCidrs: ["10.0.0.0/24", "10.2.0.9/32", "203.0.113.7/32", "2001:db8::/32"],
    },
    {
      ...rule,
      ruleId: "ping/icmp",
      protocol: Protocol.ICMP,
      ports: [],
      peerCidrs: ["10.0.0.2/32", "::/0"],
    },
  ],
});

describe("evaluateFlows", () => {
  it.each([
    ["a host in a prefix", "10.0.0.2/32", 6, 80, FlowVerdict.ALLOWED, "web/tcp"],
    ["a host by itself", "10.2.0.9/32", 6, 90, FlowVerdict.ALLOWED, "web/tcp"],
    ["another host", "10.2.0.8/32", 6, 80, FlowVerdict.NOT_ALLOWED, ""],
    ["another port", "10.0.0.2/32", 6, 91, FlowVerdict.NOT_ALLOWED, ""],
    ["another protocol", "10.0.0.2/32", 17, 80, FlowVerdict.NOT_ALLOWED, ""],
    ["a protocol that no rule names", "10.0.0.2/32", 47, 0, FlowVerdict.NOT_ALLOWED, ""],
    ["the rescue port", "192.0.2.1/32", 6, 22, FlowVerdict.ALWAYS_ACCEPTED, ""],
    ["ICMP", "10.0.0.2/32", 1, 0, FlowVerdict.ALLOWED, "ping/icmp"],
    ["ICMPv6", "fd00::1/128", 58, 0, FlowVerdict.ALLOWED, "ping/icmp"],
    ["a shortened source as a whole", "2001:db8:1::/48", 6, 80, FlowVerdict.ALLOWED, "web/tcp"],
    ["a shortened source in part", "203.0.113.0/24", 6, 80, FlowVerdict.UNSPECIFIED, ""],
    ["a shortened source of strangers", "203.0.112.0/24", 6, 80, FlowVerdict.NOT_ALLOWED, ""],
  ])("returns the verdict and rule for %s", (_what, cidr, protocol, port, verdict, ruleId) => {
    const [source = "", length = ""] = cidr.split("/");
    const flow = { source, length: Number(length), protocol, port };
    expect(evaluateFlows(POLICY, [{ protocol: "tcp", port: 22 }], [flow])).toEqual([
      { verdict, ruleId, deniedBy: "" },
    ]);
  });

  it.each([
    ["a fallback port", "192.0.2.1/32", 22, FlowVerdict.FALLBACK],
    ["a fallback port that a rule lists", "192.0.2.1/32", 80, FlowVerdict.NOT_ALLOWED],
    ["a peer of that rule", "10.0.0.2/32", 80, FlowVerdict.ALLOWED],
    ["an entry's prefix", "198.51.100.7/32", 9100, FlowVerdict.ALWAYS_ACCEPTED],
    ["an address outside that prefix", "198.51.100.200/32", 9100, FlowVerdict.NOT_ALLOWED],
    ["a source that it covers in part", "198.51.100.0/24", 9100, FlowVerdict.UNSPECIFIED],
  ])("applies the host's exemptions to %s", (_what, cidr, port, verdict) => {
    const [source = "", length = ""] = cidr.split("/");
    const flows = [{ source, length: Number(length), protocol: 6, port }];
    const exempt = parseAlwaysAccept("tcp/9100@198.51.100.0/25");
    const fallback = parseAlwaysAccept("tcp/22,tcp/80").map(trafficOf);
    expect(
      evaluateFlows(POLICY, exempt, flows, RuleDirection.INBOUND, "host", fallback),
    ).toMatchObject([{ verdict }]);
  });

  it.each([
    ["203.0.113.7/32", FlowVerdict.UNSPECIFIED],
    ["10.2.0.9/32", FlowVerdict.NOT_ALLOWED],
  ])("evaluates a flow that was recorded as /0 against the peer %s", (peer, verdict) => {
    const policy = create(WorkloadPolicySchema, {
      inboundRules: [{ ruleId: "one/tcp", protocol: Protocol.TCP, peerCidrs: [peer] }],
    });
    const flow = { source: "0.0.0.0", length: 0, protocol: 6, port: 443 };
    expect(evaluateFlows(policy, [], [flow])).toMatchObject([{ verdict }]);
  });
});

it("allows a flow by a rule that expires only if its last call came before the deadline", () => {
  const [match] = POLICY.inboundRules;
  const ordering = { action: RuleAction.ALLOW, tier: RuleTier.ORDINARY, expiresUnixS: 100 };
  const policy = create(WorkloadPolicySchema, {
    orderedRules: [{ ...ordering, match, direction: RuleDirection.INBOUND }],
  });
  const flow = { source: "10.0.0.2", length: 32, protocol: 6, port: 80 };
  const flows = [99, 100].map((lastS) => ({ ...flow, lastS }));
  expect(evaluateFlows(policy, [], flows)).toMatchObject([
    { verdict: FlowVerdict.ALLOWED, ruleId: "web/tcp" },
    { verdict: FlowVerdict.NOT_ALLOWED },
  ]);
});
