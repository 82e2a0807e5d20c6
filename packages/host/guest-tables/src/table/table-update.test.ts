import { formatTransaction, fullScript, planUpdate } from "@ringwall/nftables";
import { EnforcementMode, RuleAction } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { GuestBinding, GuestTable } from "../guest-backend.ts";
import type { GuestBody } from "../guest-body.ts";
import { body, compile, guests, hosts, LINKS, type Rule } from "../testing/tables.ts";
import { type CompiledTable, compileTable } from "./compile-table.ts";

const { ALLOW, DENY, PASS } = RuleAction;
const TABLE = "inet ringwall_guests";

/** Returns the transactions of an update, without the table's name. */
function transactions(from: GuestTable, to: GuestTable): string[] {
  const before = compile(from);
  const update = planUpdate(before, compile(to, before));
  if (update === undefined) throw new Error("no safe update");
  return update.transactions.map((each) =>
    formatTransaction(TABLE, each).replaceAll(` ${TABLE}`, "").trim(),
  );
}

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
    await expect(fullScript(compile({ ...source, bindings }))).toMatchFileSnapshot(
      "golden/guests.golden.nft",
    );
  });

  it("sets no packet or conntrack mark while nothing is enforced", () => {
    const modes = [EnforcementMode.SIMULATION, EnforcementMode.VISIBILITY];
    const table = compile(
      guests(
        modes.map((mode) => body([[DENY, 80, [A]]], mode)),
        { closesUnbound: false },
      ),
    );
    expect(fullScript(table)).not.toMatch(/mark set/);
  });

  it("keeps text that is not an address out of the script", () => {
    const bound = (address: string, workload: string) =>
      guests([], { bindings: new Map([[address, { workload, rules: "open" }]]) });
    expect(() => compile(bound("10.0.0.1 }; flush ruleset", "a"))).toThrow("not an IP address");
    expect(() => compile(guests([], { networks: ["10.0.0.0/8 accept"] }))).toThrow("not a CIDR");
    const script = fullScript(compile(bound("10.0.0.1", '" }; flush ruleset')));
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

  it("binds a pod to a loaded body by adding three elements", () => {
    const web = body([[ALLOW, 80, hosts(50)]]);
    const bindings = new Map([["10.244.0.1", { workload: "pod-1", instance: "uid", rules: web }]]);
    const [script = "", ...more] = transactions(
      guests([], { bodies: [web] }),
      guests([], { bindings }),
    );
    expect(more).toEqual([]);
    expect(script.split("\n")).toEqual([
      'add element guests4 { 10.244.0.1 . 10.244.0.1 comment "pod-1/uid" }',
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
        sizes.push(planUpdate(table, next)?.size ?? Number.POSITIVE_INFINITY);
        table = next;
      }
    }
    expect(table.sets.byKey.size).toBe(2);
    expect(Math.max(...sizes.slice(1))).toBeLessThan(20);
    expect(compile(guests([body([])]), table).sets.byKey.size).toBe(0);
  });
});

describe("a guest that changes its labels", () => {
  const MOVER = "10.244.0.1/32";
  const [OLD, NEW] = [body([[ALLOW, 1, [C]]]), body([[ALLOW, 2, [C]]])];
  /** The first guest leaves the peers `left`, and joins the peers `joined`. */
  const count = (others: (left: string[], joined: string[], hasMoved: boolean) => GuestBody[]) =>
    transactions(
      guests(others([A, MOVER], [B], false), { bodies: [OLD, NEW] }),
      guests(others([A], [B, MOVER], true), { bodies: [OLD, NEW] }),
    ).length;
  const allow = (peers: string[], to?: "out") => body([[ALLOW, 80, peers, to]]);

  it("moves in one transaction if no packet can meet two of the changes", () => {
    expect(
      count((left, joined, hasMoved) => [hasMoved ? NEW : OLD, allow(left), allow(joined)]),
    ).toBe(1);
  });

  it("moves in steps if another guest has both sets", () => {
    const both = (left: string[], joined: string[]) =>
      body([
        [ALLOW, 80, left],
        [ALLOW, 90, joined],
      ]);
    expect(count((left, joined, hasMoved) => [hasMoved ? NEW : OLD, both(left, joined)])).toBe(3);
  });

  it("moves in steps if both directions change", () => {
    expect(
      count((left, joined, hasMoved) => [hasMoved ? NEW : OLD, allow(left, "out"), allow(joined)]),
    ).toBe(3);
  });

  it("moves in steps if its own rules have one of the sets", () => {
    const tables = (left: string[], joined: string[], hasMoved: boolean) => [
      hasMoved ? allow(joined) : OLD,
      allow(left),
      allow(joined),
    ];
    expect(count(tables)).toBe(3);
  });
});

describe("an allow rule that many bodies have", () => {
  /** Bodies that differ in their last rule. */
  const bodies = (count: number, ...common: Rule[]) =>
    Array.from({ length: count }, (_, at) => body([...common, [ALLOW, 1000 + at, [C]]]));
  const rewrites = (steps: string[]) => steps.slice(0, -1).some((step) => /^flush/m.test(step));

  it("is written once, unless it denies or few bodies have it", () => {
    const copies = (rules: GuestBody[]) =>
      fullScript(compile(guests(rules))).match(/hosts4 .* dport 80 /g)?.length;
    expect(copies(bodies(50, [ALLOW, 80, [A]]))).toBe(1);
    expect(copies(bodies(3, [ALLOW, 80, [A]]))).toBe(3);
    expect(copies(bodies(50, [DENY, 80, [A]]))).toBe(50);
  });

  it("changes its port for all guests in one small transaction", () => {
    const [from, to] = [bodies(50, [ALLOW, 80, [A]]), bodies(50, [ALLOW, 90, [A]])];
    expect(transactions(guests(from), guests(to)).map((step) => step.split(/\n */))).toEqual([
      [
        "flush chain rules_shared_0",
        "table {",
        "chain rules_shared_0 {",
        'ip saddr @s0_hosts4 tcp dport 90 counter accept comment "rule-0/tcp"',
        'ip6 saddr @s0_hosts6 tcp dport 90 counter accept comment "rule-0/tcp"',
        "}",
        "}",
      ],
    ]);
  });

  it("changes its port after old peers have left and before new peers join", () => {
    const table = (port: number, first: string, second: string) =>
      guests(bodies(4, [ALLOW, port, [first]], [ALLOW, 22, [second]]));
    const steps = transactions(table(80, A, B), table(90, "10.9.0.4/32", "10.9.0.5/32"));
    expect(steps.map((step) => step.split(" ")[0])).toEqual(["delete", "flush", "add"]);
  });

  it("loses a peer that moves to another rule before it changes its port", () => {
    const steps = transactions(
      guests(bodies(4, [ALLOW, 80, [A, C]], [ALLOW, 22, [B]])),
      guests(bodies(4, [ALLOW, 90, [A]], [ALLOW, 22, [B, C]])),
    );
    expect(steps.map((step) => step.split(" ")[0])).toEqual(["delete", "flush", "add"]);
  });

  it.each<[string, GuestBinding["rules"]]>([
    ["keeps the old version", body([[ALLOW, 80, [A]]])],
    ["loses the rule", body([])],
    ["is closed", "closed"],
    [
      "also gains a deny rule",
      body([
        [ALLOW, 90, [A]],
        [DENY, 90, [A]],
      ]),
    ],
  ])("gets a new chain if one guest %s", (_, last) => {
    const steps = transactions(
      guests([...bodies(4, [ALLOW, 80, [A]]), body([[ALLOW, 80, [A]]])]),
      guests([...bodies(4, [ALLOW, 90, [A]]), last]),
    );
    expect(steps[0]).toContain("chain rules_shared_1 {");
    expect(rewrites(steps)).toBe(false);
  });

  it("changes a list of port ranges in place, without a set that would be briefly empty", () => {
    const table = (ports: number[]) => guests(bodies(4, [ALLOW, ports, [A]]));
    const steps = transactions(table([80, 100]), table([80, 200]));
    expect(steps.join()).toContain("flush chain rules_shared_0\n");
    expect(steps.join()).toContain("th dport 80-209 th dport != 90-199 counter accept");
    expect(rewrites(steps)).toBe(false);
  });

  it("keeps its chain when most of its bodies leave", () => {
    const all = bodies(4, [ALLOW, 80, [A]]);
    const steps = transactions(guests(all), guests(all.slice(0, 1)));
    expect(steps.join()).not.toMatch(/rules_shared|^table/);
  });
});

it("keeps no pile of unused sets while a rule with many prefixes is edited", () => {
  let table: CompiledTable | undefined;
  for (let edit = 0; edit < 5; edit += 1) {
    const peers = Array.from(
      { length: 4000 },
      (_, at) => `10.${edit}.${at >> 6}.${(at & 63) * 4}/31`,
    );
    table = compile(guests([body([[ALLOW, 80, peers]])]), table);
  }
  expect(table?.sets.byKey.size).toBe(2);
});
