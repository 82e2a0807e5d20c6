import type { RuleSpec, RulesetSpec } from "@ringwall/policy";
import type { Estate } from "@ringwall/testkit";

const GUARDRAILS: readonly RuleSpec[] = [
  {
    name: "bastion",
    action: "pass",
    peers: [{ cidr: "192.168.7.1/32" }],
    entries: [{ protocol: "tcp", ports: ["22"] }],
  },
  {
    name: "lab",
    action: "deny",
    peers: [{ cidr: "192.168.0.0/16", except: ["192.168.1.0/24"] }],
    entries: [{ protocol: "any" }],
  },
];

const PING: RuleSpec = {
  name: "ping",
  peers: [{ cidr: "10.0.0.0/8" }],
  entries: [{ protocol: "icmp", types: ["echo-request"] }],
};

/**
 * With RINGWALL_BENCH_ORDERED=1, mirrors each ruleset's rules as outbound rules and adds an admin and a baseline
 * ruleset for every workload. Otherwise returns the fleet unchanged.
 */
export function withOrderedRules(estate: Estate): Estate {
  if (process.env.RINGWALL_BENCH_ORDERED !== "1") return estate;
  const { configuration, workloads } = estate;
  // Every workload of a generated fleet has the first label of the first workload.
  const [key = ""] = Object.keys(workloads[0]?.labels ?? {});
  const scope = { [`${key}?`]: ["*"] };
  const rulesets: RulesetSpec[] = [
    ...configuration.rulesets.map((ruleset) => ({
      ...ruleset,
      outbound: (ruleset.rules ?? []).map(({ id: _id, ...rule }) => rule),
    })),
    { name: "guardrails", tier: "admin", scope, rules: GUARDRAILS, outbound: GUARDRAILS },
    { name: "defaults", tier: "baseline", scope, rules: [PING] },
  ];
  return { workloads, configuration: { ...configuration, rulesets } };
}
