import { create } from "@bufbuild/protobuf";
import { formatTransaction } from "@ringwall/nftables";
import { canonical } from "@ringwall/rendered";
import { EnforcementMode, Protocol, WorkloadPolicySchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { compileRuleset } from "./compile.ts";
import { planIncrementalUpdate } from "./incremental-update.ts";
import type { Ruleset } from "./ruleset.ts";

const { ENFORCED, SIMULATION } = EnforcementMode;
const MANY = Array.from({ length: 100 }, (_, i) => `10.9.0.${i}/32`);

/** Maps rule ids to their peers. Every rule opens TCP port 443. */
type Rules = Readonly<Record<string, readonly string[]>>;

function policy(rules: Rules, mode: EnforcementMode = ENFORCED) {
  return canonical(
    create(WorkloadPolicySchema, {
      mode,
      inboundRules: Object.entries(rules).map(([ruleId, peers]) => ({
        ruleId,
        protocol: Protocol.TCP,
        ports: [{ start: 443, end: 443 }],
        peerCidrs: [...peers],
      })),
    }),
  );
}

/** Plans an update. `script` is its last transaction, and `ahead` those before it. */
function step(from: Rules, to: Rules, mode?: EnforcementMode) {
  const update = planIncrementalUpdate(policy(to, mode), {}, compileRuleset(policy(from), {}));
  if (update === undefined) return undefined;
  const transactions = update.transactions.map((each) =>
    formatTransaction(update.ruleset.name, each),
  );
  return { ...update, ahead: transactions.slice(0, -1).join(""), script: transactions.at(-1) };
}

describe("planIncrementalUpdate, when only peers change", () => {
  it("deletes before it adds, so that a prefix can replace an overlapping one", () => {
    const { script = "", scope } =
      step({ a: ["10.1.0.0/24", "10.2.0.0/24"] }, { a: ["10.1.0.0/16", "10.2.0.0/24"] }) ?? {};
    const gone = script.indexOf("delete element inet ringwall r0_nets4 { 10.1.0.0/24 }");
    const come = script.indexOf("add element inet ringwall r0_nets4 { 10.1.0.0/16 }");
    expect([scope, gone >= 0, gone < come]).toEqual(["elements", true, true]);
  });

  it("does not build the chains again", () => {
    const from = compileRuleset(policy({ a: MANY }), {});
    const update = planIncrementalUpdate(policy({ a: MANY.slice(1) }), {}, from);
    expect(update?.ruleset.ruleChains).toBe(from.ruleChains);
  });

  it("keeps a set that loses its last member", () => {
    const { script, scope } = step({ a: ["10.0.0.1/32"] }, { a: [] }) ?? {};
    expect(script).toContain("delete element inet ringwall r0_hosts4");
    expect(scope).toBe("elements");
  });

  it("returns no incremental step when nearly all peers change", () => {
    expect(
      step({ a: MANY }, { a: MANY.map((peer) => peer.replace(".9.", ".8.")) }),
    ).toBeUndefined();
  });
});

describe("planIncrementalUpdate, when an address moves between sets", () => {
  const [host, rest] = ["10.1.0.1/32", "10.9.0.1/32"];

  it("adds the address to an earlier rule before removing it from a later one", () => {
    const { ahead, script } = step({ a: [rest], b: [host] }, { a: [host, rest], b: [] }) ?? {};
    expect(ahead).toBe("add element inet ringwall r0_hosts4 { 10.1.0.1 }\n");
    expect(script).toContain("delete element inet ringwall r1_hosts4 { 10.1.0.1 }");
    expect(script).not.toContain("add element");
  });

  it("adds a host before removing the prefix that covered it", () => {
    const { ahead, script } = step({ a: ["10.1.0.0/24", rest] }, { a: [host, rest] }) ?? {};
    expect(ahead).toBe("add element inet ringwall r0_hosts4 { 10.1.0.1 }\n");
    expect(script).toContain("delete element inet ringwall r0_nets4 { 10.1.0.0/24 }");
  });

  it("uses one transaction when no packet can miss both sets", () => {
    const later = step({ a: [host, rest], b: [rest] }, { a: [rest], b: [host, rest] });
    const replaced = step({ a: [host], b: [host] }, { a: [rest], b: [rest] });
    expect([later?.ahead, replaced?.ahead]).toEqual(["", ""]);
  });

  it("returns no incremental step when overlapping prefixes must be swapped at the same time", () => {
    const from = { a: [rest, "10.1.0.0/24"], b: [host] };
    expect(step(from, { a: [rest, "10.1.0.0/16"], b: [] })).toBeUndefined();
  });
});

describe("planIncrementalUpdate, when rules change", () => {
  it("fills the new rule's set and leaves the other sets unchanged", () => {
    const { script = "", ruleset } = step({ b: MANY }, { a: ["10.0.0.1/32"], b: MANY }) ?? {};
    expect(script).toContain("flush chain inet ringwall rules_in_ordinary\n");
    expect(script).toContain("set r1_hosts4 { typeof ip saddr; elements = { 10.0.0.1 }; }");
    expect(script).not.toContain("10.9.0.1");
    expect(ruleset?.addressSets.map(({ name }) => name)).toEqual(["r1_hosts4", "r0_hosts4"]);
  });

  it("deletes a removed rule's sets after flushing the chain that references them", () => {
    const { script = "" } = step({ a: MANY, b: MANY.slice(1) }, { b: MANY.slice(1) }) ?? {};
    const emptied = script.indexOf("flush chain inet ringwall rules_in_ordinary");
    expect(emptied).toBeGreaterThanOrEqual(0);
    expect(script.indexOf("delete set inet ringwall r0_hosts4")).toBeGreaterThan(emptied);
  });

  it("creates new sets for a rule whose set types and peers both change", () => {
    const from = { a: ["10.0.0.1/32", "10.1.0.1/32"] };
    const { ahead, script = "" } = step(from, { a: ["10.0.0.0/24", "10.1.0.1/32"] }) ?? {};
    expect(script).toContain("delete set inet ringwall r0_hosts4");
    expect(ahead).toContain("set r1_hosts4 { typeof ip saddr; elements = { 10.1.0.1 }; }");
    expect(script).not.toContain("element inet");
  });

  it("changes the mode without rewriting the policy's rules", () => {
    const { script } = step({ a: MANY }, { a: MANY }, SIMULATION) ?? {};
    expect(script).toContain("flush chain inet ringwall input");
    expect(script).not.toContain("chain rules_");
  });
});

describe("planIncrementalUpdate, with many rules", () => {
  const id = (index: number) => `rule-${String(index).padStart(3, "0")}`;
  const all = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [id(i), ["10.0.0.1/32"]]));
  const without = (index: number) =>
    Object.fromEntries(Object.entries(all).filter(([name]) => name !== id(index)));
  const flushed = (script = "") => script.match(/(?<=flush chain inet ringwall )\w+/g);

  it("rewrites only one section when a rule is added", () => {
    const { script } = step(all, { ...all, [`${id(100)}a`]: ["10.0.0.2/32"] }) ?? {};
    expect(flushed(script)).toEqual(["rules_in_ordinary_r96", "rules_published_ordinary_r96"]);
    expect(script?.match(/counter accept/g)).toHaveLength(3 * 17);
  });

  it("merges a section into the previous one when its first rule is removed", () => {
    const { script = "" } = step(all, without(96)) ?? {};
    expect(flushed(script)?.filter((name) => !name.includes("published"))).toEqual([
      "rules_in_ordinary_r80",
      "rules_in_ordinary",
      "rules_in_ordinary_r96",
    ]);
    const unnamed = script.indexOf("flush chain inet ringwall rules_in_ordinary\n");
    expect(unnamed).toBeGreaterThanOrEqual(0);
    expect(script.indexOf("delete chain inet ringwall rules_in_ordinary_r96")).toBeGreaterThan(
      unnamed,
    );
  });

  it("keeps the rules in policy order after any sequence of changes", async () => {
    const asked = (
      { chains }: Pick<Ruleset, "chains">,
      name = "rules_in_ordinary",
    ): readonly string[] =>
      (chains.find((chain) => chain.name === name)?.rules ?? []).flatMap((rule) => {
        const [, section] = /^jump (\w+)/.exec(rule) ?? [];
        return section === undefined ? (rule.split('"')[1] ?? "") : asked({ chains }, section);
      });
    const some = fc.subarray(Object.keys(all));
    await fc.assert(
      fc.property(fc.array(some, { minLength: 2, maxLength: 5 }), (versions) => {
        let ruleset = compileRuleset(policy(all), {});
        for (const ids of versions) {
          const next = policy(Object.fromEntries(ids.map((name) => [name, ["10.0.0.1/32"]])));
          ruleset = planIncrementalUpdate(next, {}, ruleset)?.ruleset ?? compileRuleset(next, {});
          expect(asked(ruleset)).toEqual(ids.flatMap((name) => [name, name]));
        }
      }),
    );
  });
});
