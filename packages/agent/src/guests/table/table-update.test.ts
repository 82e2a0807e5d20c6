import { create, fromBinary } from "@bufbuild/protobuf";
import { bodyDigest, canonical, content } from "@ringwall/rendered";
import {
  BodyManifestSchema,
  EnforcementMode,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { GuestBody } from "../guest.ts";
import type { GuestBinding, GuestTable } from "../guest-backend.ts";
import { type CompiledTable, compileTable } from "./compile-table.ts";
import { planFullLoad, planUpdate } from "./table-update.ts";

const { ALLOW, DENY, PASS } = RuleAction;
const TABLE = "inet ringwall_guests";
const LINKS = { uplinks: ["eth0"], guestBridges: ["cni0"] };

/** A rule for one TCP port. Its id is its position. */
type Rule = readonly [action: RuleAction, port: number, peers: readonly string[], to?: "out"];

function body(rules: readonly Rule[], mode: EnforcementMode = EnforcementMode.ENFORCED): GuestBody {
  const orderedRules = rules.map(([action, port, peers, to], at) => ({
    match: {
      ruleId: `rule-${at}/tcp`,
      protocol: Protocol.TCP,
      ports: [{ start: port, end: port }],
      peerCidrs: [...peers],
    },
    direction: to === "out" ? RuleDirection.OUTBOUND : RuleDirection.INBOUND,
    tier: RuleTier.ADMIN,
    order: at + 1,
    action,
  }));
  const policy = canonical(create(WorkloadPolicySchema, { version: 1n, mode, orderedRules }));
  const { digest, objects } = content(policy);
  const manifest = fromBinary(BodyManifestSchema, objects.get(digest) ?? new Uint8Array());
  return { digest: bodyDigest(policy), manifest, policy };
}

/** Binds 10.244.0.1, 10.244.0.2 and so on. */
function guests(
  rules: readonly GuestBinding["rules"][],
  more: Partial<GuestTable> = {},
): GuestTable {
  const bindings = new Map(
    rules.map((each, at) => [`10.244.0.${at + 1}`, { workload: `pod-${at + 1}`, rules: each }]),
  );
  return { bindings, bodies: [], networks: ["10.244.0.0/24"], closesUnbound: true, ...more };
}

function compile(source: GuestTable, before?: CompiledTable): CompiledTable {
  const compiled = compileTable(source, LINKS, before);
  if (!compiled.ok) throw new Error([...compiled.refused.values()].join());
  return compiled.table;
}

/** Returns the transactions of an update, without the table's name. */
function transactions(from: GuestTable, to: GuestTable): string[] {
  const before = compile(from);
  const update = planUpdate(before, compile(to, before));
  return update.transactions.map((script) => script.replaceAll(` ${TABLE}`, "").trim());
}

const hosts = (count: number) =>
  Array.from({ length: count }, (_, at) => `10.0.${at >> 8}.${at & 255}/32`);
const [A, B, C] = ["10.9.0.1/32", "10.9.0.2/32", "10.9.0.3/32"];

describe("a full load of the table of guests", () => {
  it("matches the golden script", async () => {
    const peers = [A, "10.8.0.0/16", "fd00::1/128"];
    const web = body([
      [PASS, 22, [B]],
      [ALLOW, 80, peers],
      [ALLOW, 5432, peers, "out"],
      [DENY, 5432, ["0.0.0.0/0", "::/0"], "out"],
    ]);
    const simulated = body([[ALLOW, 443, peers]], EnforcementMode.SIMULATION);
    const source = guests([web, simulated, "open", "closed"], {
      networks: ["10.244.0.0/24", "fd44::/64"],
    });
    const bindings = new Map(source.bindings).set("fd44::1", { workload: "pod-1", rules: web });
    const { transactions } = planFullLoad(compile({ ...source, bindings }));
    await expect(transactions.join("")).toMatchFileSnapshot("golden/guests.golden.nft");
  });

  it("sets no packet or conntrack mark", () => {
    const modes = [EnforcementMode.SIMULATION, EnforcementMode.VISIBILITY];
    const table = compile(guests(modes.map((mode) => body([[DENY, 80, [A]]], mode))));
    expect(planFullLoad(table).transactions.join("")).not.toMatch(/\bmark\b/);
  });

  it("keeps text that is not an address out of the script", () => {
    const bound = (address: string, workload: string) =>
      guests([], { bindings: new Map([[address, { workload, rules: "open" }]]) });
    expect(() => compile(bound("10.0.0.1 }; flush ruleset", "a"))).toThrow("not an IP address");
    expect(() => compile(guests([], { networks: ["10.0.0.0/8 accept"] }))).toThrow("not a CIDR");
    const [script] = planFullLoad(compile(bound("10.0.0.1", '" }; flush ruleset'))).transactions;
    expect(script).not.toContain("; flush");
  });

  it("refuses a body whose mode it does not know", () => {
    const unknown = body([], EnforcementMode.UNSPECIFIED);
    expect(compileTable(guests([unknown, body([])]), LINKS)).toEqual({
      ok: false,
      refused: new Map([[unknown.digest, "mode 0 is not known to this agent"]]),
    });
  });
});

describe("an update of the table of guests", () => {
  it("has no transaction if nothing changes", () => {
    const table = () => guests([body([[ALLOW, 80, [A]]]), "closed"]);
    expect(transactions(table(), table())).toEqual([]);
  });

  it("adds one more peer for 110 guests with different bodies in one command", () => {
    const table = (peers: readonly string[]) =>
      guests(Array.from({ length: 110 }, (_, at) => body([[ALLOW, 1000 + at, peers]])));
    expect(transactions(table(hosts(50)), table([...hosts(50), "fd00::1/128"]))).toEqual([
      "add element s0_hosts6 { fd00::1 }",
    ]);
  });

  it("binds an address to a loaded body by adding three elements", () => {
    const web = body([[ALLOW, 80, hosts(50)]]);
    const [script = "", ...more] = transactions(guests([], { bodies: [web] }), guests([web]));
    expect(more).toEqual([]);
    expect(script.split("\n")).toEqual([
      'add element guests4 { 10.244.0.1 . 10.244.0.1 comment "pod-1" }',
      expect.stringMatching(/^add element outbound4 \{ 10.244.0.1 : goto rules_outbound_/),
      expect.stringMatching(/^add element inbound4 \{ 10.244.0.1 : goto rules_inbound_/),
    ]);
  });

  it("grows deny sets first and shrinks them last", () => {
    const table = (peers: string[]) =>
      guests([
        body([
          [DENY, 80, peers],
          [ALLOW, 80, peers],
        ]),
      ]);
    expect(transactions(table([A]), table([B]))).toEqual([
      "add element s0_hosts4 { 10.9.0.2 }\ndelete element s1_hosts4 { 10.9.0.1 }",
      "add element s1_hosts4 { 10.9.0.2 }\ndelete element s0_hosts4 { 10.9.0.1 }",
    ]);
  });

  it("keeps a peer that moves between allow sets in one of them, unless it is a guest", () => {
    const move = (peer: string) =>
      transactions(
        guests([
          body([
            [ALLOW, 80, [A, peer]],
            [ALLOW, 80, [B]],
          ]),
          "open",
        ]),
        guests([
          body([
            [ALLOW, 80, [A]],
            [ALLOW, 80, [B, peer]],
          ]),
          "open",
        ]),
      ).map((script) => script.split(" ")[0]);
    expect(move(C)).toEqual(["add", "delete"]);
    expect(move("10.244.0.2/32")).toEqual(["delete", "add"]);
  });

  it("switches chains after old peers have left and before new peers join", () => {
    const steps = transactions(
      guests([body([[ALLOW, 80, [A]]])]),
      guests([body([[ALLOW, 90, [B]]])]),
    );
    expect(steps).toEqual([
      expect.stringMatching(/^table \{.*dport 90/s),
      "delete element s0_hosts4 { 10.9.0.1 }",
      expect.stringMatching(/^delete element inbound4 .*\nadd element inbound4 /),
      "add element s0_hosts4 { 10.9.0.2 }",
      expect.stringMatching(/^flush chain .*delete chain/s),
    ]);
  });

  it.each<[string, Rule[], Rule[]]>([
    ["only some of its users move", [[ALLOW, 80, [A, B]]], [[ALLOW, 80, [A]]]],
    ["its users move apart", [[ALLOW, 80, [A, B]]], [[ALLOW, 80, [A, C]]]],
  ])("copies a set if %s", (_, one, other) => {
    const shared = body([[ALLOW, 80, [A]]]);
    const steps = transactions(guests([shared, shared]), guests([body(one), body(other)]));
    expect(steps[0]).toContain("set s1_hosts4");
    expect(steps.join()).not.toContain("element s0_");
  });

  it.each<[string, Rule, Rule]>([
    ["a pass rule", [PASS, 80, [A]], [PASS, 80, [A, B]]],
    ["prefixes", [ALLOW, 80, ["10.8.0.0/24"]], [ALLOW, 80, ["10.8.0.0/16"]]],
  ])("does not change the peers of %s in place", (_, before, after) => {
    const steps = transactions(guests([body([before])]), guests([body([after])]));
    expect(steps.join()).not.toContain("element s0_");
    expect(steps.at(-1)).toContain("delete set s0_");
  });

  it("closes a network before an address in it loses its binding", () => {
    const steps = transactions(guests(["closed"], { closesUnbound: false }), guests([]));
    expect(steps).toEqual([
      expect.stringContaining("ip daddr 10.244.0.0/24 goto closed_inbound"),
      expect.stringMatching(/^delete element guests4/),
    ]);
  });

  it("reuses one copy of a large set when every change reaches its users in two halves", () => {
    const version = (count: number) => body([[ALLOW, 80, hosts(2000 + count)]]);
    let table = compile(guests([version(0), version(0)]));
    const sizes: number[] = [];
    for (let count = 1; count <= 10; count++) {
      for (const late of [count - 1, count]) {
        const next = compile(guests([version(count), version(late)]), table);
        sizes.push(planUpdate(table, next).size);
        table = next;
      }
    }
    expect(table.sets.byKey.size).toBe(2);
    expect(Math.max(...sizes.slice(1))).toBeLessThan(20);
    expect(compile(guests([body([])]), table).sets.byKey.size).toBe(0);
  });
});
