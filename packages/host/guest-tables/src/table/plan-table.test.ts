import { formatTransaction, planUpdate, type Table } from "@ringwall/nftables";
import { EnforcementMode, RuleAction, RuleTier } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { GuestTable } from "../guest-backend.ts";
import { body, compile, guests, hosts, LINKS, type Rule } from "../testing/tables.ts";
import type { CompiledTable } from "./compile-table.ts";
import { planTable, type TablePlan } from "./plan-table.ts";

const { ALLOW, DENY, PASS } = RuleAction;
const [A, B, C] = ["10.9.0.1/32", "10.9.0.2/32", "10.9.0.3/32"];

function plan(source: GuestTable, before?: CompiledTable): TablePlan {
  const planned = planTable(source, LINKS, before);
  if (!planned.ok) throw new Error([...planned.refused.values()].join());
  return planned;
}

/** Returns the transactions without the table's name, or "compiled". */
function steps(from: GuestTable, to: GuestTable): string[] | "compiled" {
  const { isCompiled, update, table } = plan(to, compile(from));
  if (isCompiled || update === undefined) return "compiled";
  return update.transactions.map((each) =>
    formatTransaction(table.name, each).replaceAll(` ${table.name}`, "").trim(),
  );
}

const one = (...rules: Rule[]) => guests([body(rules)]);

describe("a change of peers", () => {
  describe.each([100, 400])("for 2 of %i guests", (count) => {
    it.each(["ALLOW", "DENY", "PASS"] as const)("adds one element to a set of %s rules", (name) => {
      const others = hosts(count - 2).map((peer) => body([[ALLOW, 80, [peer]]]));
      const table = (peers: string[]) => {
        const two = [80, 81].map((port) => body([[RuleAction[name], port, peers]]));
        return guests([...two, ...others]);
      };
      expect(steps(table([A]), table([A, B]))).toEqual(["add element s0_hosts4 { 10.9.0.2 }"]);
    });
  });

  it("covers a body that is loaded for a pod that has not started", () => {
    const table = (peers: string[]) =>
      guests([body([[ALLOW, 80, peers]])], { bodies: [body([[ALLOW, 81, peers]])] });
    expect(steps(table([A]), table([A, B]))).toHaveLength(1);
  });

  it("is compiled if one address changes in a pass set and in another set", () => {
    const table = (peer: string) => one([PASS, 80, [peer]], [ALLOW, 80, [peer]]);
    expect(steps(table(A), table(B))).toBe("compiled");
  });

  it("is compiled if a packet could see a mix of old and new pass sets", () => {
    const two = (first: string[], second: string[], tier: RuleTier = RuleTier.ADMIN) =>
      one([PASS, 80, first], [PASS, 80, second, "in", { tier }]);
    expect(steps(two([A], [B, C]), two([A, C], [B]))).toBe("compiled");
    expect(steps(two([A, C], [B]), two([A], [B, C]))).toBe("compiled");
    const tiers = (peers: string[]) => two(peers, peers, RuleTier.ORDINARY);
    expect(steps(tiers([A, B]), tiers([A]))).toBe("compiled");
  });

  it("is compiled during a quarantine only if the quarantine's own peers change", () => {
    const table = (isolated: string, allowed: string) =>
      one([DENY, 80, [isolated], "in", { prefix: "quarantine-peer:" }], [ALLOW, 80, [allowed]]);
    expect(steps(table(A, B), table(A, C))).toHaveLength(1);
    expect(steps(table(A, B), table(C, B))).toBe("compiled");
  });

  it("is compiled if the host's links change too", () => {
    const before = compile(one([ALLOW, 80, [A]]));
    const planned = planTable(one([ALLOW, 80, [B]]), { ...LINKS, uplinks: ["eth1"] }, before);
    expect(planned).toMatchObject({ isCompiled: true });
  });

  it("is refused if a new peer cannot be expressed", () => {
    const bad = body([[ALLOW, 80, [A, "::ffff:10.0.0.1/128"]]]);
    expect(planTable(guests([bad]), LINKS, compile(one([ALLOW, 80, [A]])))).toEqual({
      ok: false,
      refused: new Map([[bad.digest, expect.stringContaining("IPv4-mapped")]]),
    });
  });
});

describe("a change of ports", () => {
  const fleet = (port: number, action = ALLOW, count = 20) =>
    guests(
      hosts(count).map((own) =>
        body([
          [action, port, [A]],
          [ALLOW, 443, [own]],
        ]),
      ),
    );

  it("rewrites only the chain of a rule that many guests allow", () => {
    const [script, ...more] = steps(fleet(80), fleet(81));
    expect(more).toEqual([]);
    expect(script).toMatch(/^flush chain rules_shared_0\n.* dport 81 /s);
    expect(script.match(/chain \w+ \{/g)).toHaveLength(1);
    const { table } = plan(fleet(81), compile(fleet(80)));
    expect(meaningOf(table)).toEqual(meaningOf(compile(fleet(81))));
    expect(planUpdate(table, compile(fleet(81), table))?.transactions).toEqual([]);
  });

  it("is compiled if the rule has no chain of its own", () => {
    expect(steps(fleet(80, ALLOW, 1), fleet(81, ALLOW, 1))).toBe("compiled");
    expect(steps(fleet(80, DENY), fleet(81, DENY))).toBe("compiled");
  });

  it("is compiled if one guest keeps the old ports", () => {
    const [before, after] = [fleet(80), fleet(81)];
    const bindings = new Map([...after.bindings, ...[...before.bindings].slice(0, 1)]);
    expect(steps(before, { ...after, bindings })).toBe("compiled");
  });
});

describe("a peer that is allowed before and after a change", () => {
  /** Returns the elements that the update adds to or deletes from a set of the first table. */
  function changedInPlace(from: GuestTable, to: GuestTable): string[] {
    const before = compile(from);
    const { table, update } = plan(to, before);
    const names = new Set(before.addressSets.map(({ name }) => name));
    return update.transactions
      .flatMap((each) => formatTransaction(table.name, each).split("\n"))
      .filter((line) => names.has(/^\w+ element \S+ \S+ (s\d\S+)/.exec(line)?.[1]));
  }

  it("stays in the old set while its guest gets other chains", () => {
    const before = one([ALLOW, 80, [A, B]]);
    expect(changedInPlace(before, one([ALLOW, 80, [A]]))).toHaveLength(1);
    expect(changedInPlace(before, one([ALLOW, 80, [A]], [ALLOW, 80, [B]]))).toEqual([]);
  });

  it("does not join a deny set before it joins the allow set that outranks it", () => {
    const table = (first: string[], second: string[]) =>
      one([ALLOW, 80, [C, ...first]], [DENY, 80, ["10.9.0.4/32", ...second]], [ALLOW, 80, [A]]);
    expect(changedInPlace(table([], []), table([B], [A]))).toHaveLength(2);
    expect(changedInPlace(table([], []), table([A], [A]))).toEqual([]);
  });
});

/** The elements of each address set. */
type Elements = Map<string, Set<string>>;

const elementsOf = ({ addressSets }: Table): Elements =>
  new Map(addressSets.map(({ name, elements }) => [name, new Set(elements)]));

/** Runs a transaction that may only add missing elements and delete present ones. */
function run(script: string, sets: Elements): void {
  for (const line of script.trim().split("\n")) {
    const [, verb, name = "", list = ""] =
      /^(add|delete) element \S+ \S+ (\S+) \{ (.*) \}$/.exec(line) ?? [];
    for (const element of list.split(", ")) {
      expect(sets.get(name)?.has(element), line).toBe(verb === "delete");
      sets.get(name)?.[verb === "add" ? "add" : "delete"](element);
    }
  }
}

/** Returns all rules that packets can meet, with contents in place of the names that depend on history. */
function meaningOf(table: CompiledTable): unknown {
  const sets = elementsOf(table);
  const chains = new Map(table.chains.map(({ name, rules }) => [name, rules]));
  const expand = (chain: string): unknown[] =>
    (chains.get(chain) ?? []).flatMap((rule) => {
      const target = /^jump (rules_\w+)/.exec(rule)?.[1];
      if (target) return target.startsWith("rules_shared") ? expand(target) : [expand(target)];
      return rule.replace(/@(\w+)/g, (_, name) => [...(sets.get(name) ?? [name])].sort().join());
    });
  return [
    [...chains.keys()].filter((name) => !name.startsWith("rules_")).map(expand),
    [...table.bindings].map(([address, { inbound, outbound, ...rest }]) => [
      address,
      rest,
      expand(inbound),
      expand(outbound),
    ]),
  ];
}

const GROUPS = 4;
const group = fc.nat(GROUPS - 1);
const drawnRule = fc.record({
  action: fc.constantFrom(ALLOW, ALLOW, DENY, PASS),
  direction: fc.constantFrom("in", "out"),
  tier: fc.constantFrom(RuleTier.ADMIN, RuleTier.ADMIN, RuleTier.ORDINARY),
  isQuarantine: fc.boolean(),
  group,
});
const drawnPeer = fc.constantFrom(A, B, C, A, B, "10.244.0.1/32", "fd00::1/128", "10.9.0.0/31");
const drawnStep = fc.record({
  toggles: fc.array(fc.tuple(group, drawnPeer), { minLength: 1, maxLength: 3 }),
  guest: fc.nat(5),
  event: fc.oneof(
    { weight: 5, arbitrary: fc.constant("none") },
    {
      weight: 1,
      arbitrary: fc.constantFrom("late", "unbound", "closed", "replaced", "simulated", "network"),
    },
  ),
});

it("leads to the same rules as a compilation from scratch, over any series of changes", async () => {
  const seen = { compiled: 0, inPlace: 0 };
  const rules = fc.array(drawnRule, { maxLength: 2 });
  const fleet = fc.array(rules, { minLength: 1, maxLength: 6 });
  const property = fc.property(
    rules,
    fleet,
    fc.array(drawnStep, { minLength: 6 }),
    (common, own, changes) => {
      const groups = Array.from({ length: GROUPS }, () => new Set([A]));
      let before = compile(guests([]));
      for (const { toggles, guest, event } of changes) {
        for (const [at, peer] of toggles) if (!groups[at]?.delete(peer)) groups[at]?.add(peer);
        const bodies = own.map((more, at) => {
          const former = before.source.bodies[at];
          if (former && at === guest && event === "late") return former;
          const all = [...common, ...more].map(
            ({ action, direction, tier, isQuarantine, group }): Rule => {
              const prefix = isQuarantine && action === DENY ? "quarantine-peer:" : "";
              return [action, 80, [...(groups[group] ?? [])], direction, { tier, prefix }];
            },
          );
          return body(
            all,
            at === guest && event === "simulated" ? EnforcementMode.SIMULATION : undefined,
          );
        });
        // The last two of six bodies are only loaded.
        const bindings = new Map(guests(bodies.slice(0, 4)).bindings);
        for (const [address, binding] of [...bindings].slice(guest, guest + 1)) {
          if (event === "unbound") bindings.delete(address);
          if (event === "closed") bindings.set(address, { ...binding, rules: "closed" });
          if (event === "replaced") bindings.set(address, { ...binding, instance: "next" });
        }
        const source = guests([], { bindings, bodies, closesUnbound: event !== "network" });
        const { table, update, isCompiled } = plan(source, before);
        expect(meaningOf(table)).toEqual(meaningOf(compile(source)));
        if (isCompiled) seen.compiled += 1;
        else {
          const kernel = elementsOf(before);
          for (const each of update?.transactions ?? [])
            run(formatTransaction(table.name, each), kernel);
          expect(kernel).toEqual(elementsOf(table));
          // The compiler finds nothing left to do, and the same bookkeeping.
          const again = compile(source, table);
          expect(planUpdate(table, again)?.transactions).toEqual([]);
          expect(again.sets).toEqual(table.sets);
          expect(again.sharedRules).toEqual(table.sharedRules);
          expect(again.reachableSets?.()).toEqual(table.reachableSets?.());
          if (update?.elements) seen.inPlace += 1;
        }
        before = table;
      }
    },
  );
  await fc.assert(property, { numRuns: 100 });
  expect(Math.min(seen.compiled, seen.inPlace)).toBeGreaterThan(20);
}, 120_000);

describe("a rule that expires", () => {
  const table = (expiresUnixS: number, peers: string[]) =>
    guests(
      [1, 2, 3, 4].map((port) =>
        body([
          [ALLOW, 80, peers, "in", { expiresUnixS }],
          [ALLOW, port, [C]],
        ]),
      ),
    );

  it("changes its peers in place", () => {
    expect(steps(table(100, [A]), table(100, [A, B]))).toEqual([
      "add element s0_hosts4 { 10.9.0.2 }",
    ]);
  });

  it("gets a new deadline into its shared chain and into the timers", () => {
    const { deadlines, chains } = plan(table(200, [A]), compile(table(100, [A]))).table;
    expect([...deadlines.keys()]).toEqual(["allow_timers 200"]);
    const matches = chains.flatMap(({ rules }) => rules.join().match(/meta time < \d+/g) ?? []);
    expect(new Set(matches)).toEqual(new Set(["meta time < 200"]));
  });
});
