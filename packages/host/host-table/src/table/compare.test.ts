import { commentOf, findDifferences, type LiveTable, setNames } from "@ringwall/nftables";
import { canonical } from "@ringwall/rendered";
import { EnforcementMode, Protocol } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { compileRuleset } from "./compile.ts";
import type { Ruleset } from "./ruleset.ts";

function ruleset(...peerCidrs: string[]): Ruleset {
  return compileRuleset(
    canonical({
      $typeName: "ringwall.v1.WorkloadPolicy",
      version: 1n,
      mode: EnforcementMode.ENFORCED,
      inboundRules: [
        {
          $typeName: "ringwall.v1.ResolvedRule",
          ruleId: "r/tcp",
          protocol: Protocol.TCP,
          ports: [],
          peerCidrs,
        },
      ],
      outboundRoutes: [],
    }),
    {},
  );
}

/** Returns the listing of a ruleset whose sets hold `members`. */
function listed(
  of: Ruleset,
  members: Readonly<Record<string, readonly unknown[]>>,
  packets = 0n,
): LiveTable {
  return {
    frame: new Map(of.chains.map(({ name, rules }) => [`chain ${name}`, rules.join()])),
    body: of.body,
    isDormant: false,
    chains: new Map(of.chains.map(({ name, hook }) => [name, hook !== ""])),
    rules: of.chains.flatMap(({ name, rules }) =>
      rules.map((rule) => ({ chain: name, comment: commentOf(rule), packets })),
    ),
    members: new Map(setNames(of).map((name) => [name, members[name] ?? []])),
  };
}

const PEERS = ["10.0.0.1/32", "10.0.0.2/32", "10.1.0.0/16", "fd00::1/128", "fd00:1::/32"];
const MEMBERS = {
  r0_hosts4: ["10.0.0.2", "10.0.0.1"],
  r0_nets4: [{ prefix: { addr: "10.1.0.0", len: 16 } }],
  r0_hosts6: ["fd00::1"],
  r0_nets6: [{ prefix: { addr: "fd00:1::", len: 32 } }],
};

describe("differences", () => {
  const expected = ruleset(...PEERS);
  const { frame } = listed(expected, {});
  const look = (members: Readonly<Record<string, readonly unknown[]>>) =>
    findDifferences(expected, frame, listed(expected, members, 7n));

  it("ignores order, address notation and counters", () => {
    expect(look(MEMBERS)).toEqual([]);
    const halves = [
      { range: ["10.1.0.0", "10.1.127.255"] },
      { prefix: { addr: "10.1.128.0", len: 17 } },
    ];
    const spelled = ["fd00:0:0:0:0:0:0:1"];
    expect(look({ ...MEMBERS, r0_nets4: halves, r0_hosts6: spelled })).toEqual([]);
  });

  it.each([
    [
      { ...MEMBERS, r0_hosts4: ["10.0.0.1"] },
      "set r0_hosts4 differs: 1 members instead of 2, missing 10.0.0.2",
    ],
    [
      { ...MEMBERS, r0_hosts4: ["10.0.0.1", "10.0.0.2", "10.0.0.3"] },
      "set r0_hosts4 differs: 3 members instead of 2",
    ],
    [
      { ...MEMBERS, r0_nets4: [{ prefix: { addr: "10.0.0.0", len: 8 } }] },
      "set r0_nets4 differs: 1 members instead of 1",
    ],
    [{ ...MEMBERS, r0_nets6: [] }, "set r0_nets6 differs: 0 members instead of 1"],
    [
      { ...MEMBERS, r0_hosts6: [{ strange: true }] },
      "set r0_hosts6 differs: 1 members instead of 1, missing fd00::1",
    ],
  ])("names the set that differs", (members, errorText) => {
    expect(look(members)).toEqual([errorText]);
  });

  it("detects a missing table, a different policy, and changed or unverified chains", () => {
    expect(findDifferences(expected, frame, undefined)).toEqual(["the table is missing"]);
    const other = listed(ruleset("10.0.0.9/32"), {});
    expect(findDifferences(expected, frame, other)).toContain("another policy is in force");
    expect(findDifferences(expected, frame, other)).toContain("chains or rules differ");
    const unread = listed(expected, MEMBERS);
    expect(findDifferences(expected, undefined, unread)).toEqual([
      "chains or rules may have changed since they were loaded",
    ]);
  });

  it("detects a missing rule even if the listing matches the remembered frame", () => {
    const live = listed(expected, MEMBERS);
    const short = { ...live, rules: live.rules.slice(1) };
    expect(findDifferences(expected, live.frame, short)).toEqual(["chains or rules differ"]);
  });
});
