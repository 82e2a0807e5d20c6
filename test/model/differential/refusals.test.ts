import assert from "node:assert/strict";
import type { SourceChange } from "@ringwall/engine";
import { type Configuration, quarantineRulesets } from "@ringwall/policy";
import { makeWorkload } from "@ringwall/testkit";
import { describe, expect, it } from "vitest";
import { EngineRun } from "./engine-run.ts";
import { expectedOf } from "./expected.ts";
import { after, EMPTY_STATE, type SourceState } from "./source-state.ts";

/** An engine and its inputs, compared with the reference definitions on every flush. */
class Checked {
  readonly #run = new EngineRun();
  #state: SourceState = EMPTY_STATE;

  /** Applies changes and returns the guarded workload's digest, or the reason it was refused. */
  flush(changes: readonly SourceChange[]): string | undefined {
    this.#state = changes.reduce(after, this.#state);
    this.#run.apply(changes);
    const expected = expectedOf(this.#state);
    this.#run.check(expected, this.#run.flush());
    const head = expected.heads.get("guarded");
    return head?.kind === "refused" ? head.reason : head?.digest;
  }
}

/**
 * Builds rulesets for the guarded workload with `rules` rules in total, each allowing all `groups`.
 */
function configuration(rules: number, groups: readonly string[][]): SourceChange {
  const perRuleset = 1_000;
  const addressGroups = groups.map((cidrs, index) => ({ name: `group-${index}`, cidrs }));
  const rulesets = Array.from({ length: Math.ceil(rules / perRuleset) }, (_, ruleset) => ({
    name: `ruleset-${ruleset}`,
    scope: { guarded: ["yes"] },
    rules: Array.from(
      { length: Math.min(perRuleset, rules - ruleset * perRuleset) },
      (_, rule) => ({
        id: `${ruleset}-${rule}`,
        peers: addressGroups.map(({ name }) => ({ addressGroup: name })),
        entries: [{ protocol: "tcp", ports: ["80"] }],
      }),
    ),
  }));
  const whole: Configuration = { rulesets, addressGroups, services: [], routes: [], inventory: [] };
  return { kind: "configuration", configuration: whole };
}

/** Mirrors every rule as an outbound rule, and adds a baseline rule for three protocols. */
function withOrderedRules(change: SourceChange): SourceChange {
  assert(change.kind === "configuration");
  const mirrored = change.configuration.rulesets.map((ruleset) => ({
    ...ruleset,
    outbound: (ruleset.rules ?? []).map((rule) => ({ ...rule, id: `out-${rule.id}` })),
  }));
  const entries = [
    { protocol: "gre" },
    { protocol: "sctp", ports: ["0-9"] },
    { protocol: "icmp", types: ["echo-request"] },
  ];
  const rules = [{ id: "baseline", peers: [{ cidr: "::/0" }], entries }];
  const baseline = {
    name: "baseline",
    tier: "baseline" as const,
    scope: { guarded: ["yes"] },
    rules,
  };
  return {
    ...change,
    configuration: { ...change.configuration, rulesets: [...mirrored, baseline] },
  };
}

const guarded: SourceChange = {
  kind: "workload",
  workload: { ...makeWorkload(0, { guarded: "yes" }), id: "guarded" },
};

function prefixes(count: number, text: (index: number) => string): string[] {
  return Array.from({ length: count }, (_, index) => text(index));
}

const v4 = (index: number) => `10.${index >> 16}.${(index >> 8) & 255}.${index & 255}/32`;
const v6 = (index: number) => `2001:db8:aaaa:bbbb:cccc:dddd:${index >> 16}:${index & 0xffff}/128`;

describe("the engine's policy limits", { timeout: 180_000 }, () => {
  it("refuse a rule with one peer too many, and accept it again below the limit", {
    tags: "core",
  }, () => {
    const checked = new Checked();
    const first = prefixes(65_000, v4);
    const more = (count: number) => prefixes(count, (index) => v4(100_000 + index));
    expect(checked.flush([guarded, configuration(1, [first, more(536)])])).toMatch(
      /^[0-9a-f]{64}$/,
    );
    expect(checked.flush([configuration(1, [first, more(537)])])).toBe(
      "peersPerRule: 65537, allowed are 65536",
    );
    expect(checked.flush([configuration(1, [first, more(535)])])).toMatch(/^[0-9a-f]{64}$/);
  });

  it("report the same reason for two oversized rules, whichever was added first", () => {
    const count = 65_537;
    const addressGroups = ["a", "b"].map((name, more) => ({
      name,
      cidrs: prefixes(count + more, v4),
    }));
    const having = (...names: string[]): SourceChange => {
      const rulesets = names.map((name) => ({
        name,
        scope: { guarded: ["yes"] },
        rules: [{ id: name, peers: [{ addressGroup: name }], entries: [{ protocol: "tcp" }] }],
      }));
      const whole = { rulesets, addressGroups, services: [], routes: [], inventory: [] };
      return { kind: "configuration", configuration: whole };
    };
    const [early, late] = ["a", "b"].map((first) => {
      const checked = new Checked();
      checked.flush([guarded, having(first)]);
      return checked.flush([having("a", "b")]);
    });
    expect(early).toBe("peersPerRule: 65537, allowed are 65536");
    expect(late).toBe(early);
  });

  it("refuse a policy with too many peers", () => {
    const groups = [prefixes(50_000, v4)];
    expect(new Checked().flush([guarded, configuration(41, groups)])).toBe(
      "peersPerPolicy: 2050000, allowed are 2000000",
    );
  });

  it("refuse a policy with too many bytes", () => {
    const reason = new Checked().flush([guarded, configuration(20, [prefixes(45_000, v6)])]);
    assert(reason !== undefined);
    expect(reason).toMatch(/^policyBytes: \d+, allowed are 33554432$/);
  });

  it("refuse a policy with too many rules", () => {
    const checked = new Checked();
    expect(checked.flush([guarded, configuration(8_193, [["10.0.0.0/8"]])])).toBe(
      "rulesPerPolicy: 8193, allowed are 8192",
    );
  });

  it.each([
    ["rules", 8_192, 1],
    ["peers", 40, 50_000],
  ])(
    "do not count a quarantine, in a policy with as many %s as it may have",
    { tags: "core" },
    (_, rules, peers) => {
      const full = configuration(rules, [prefixes(peers, v4)]);
      assert(full.kind === "configuration");
      const quarantine = quarantineRulesets({
        ...{ workload: "guarded", addresses: ["192.0.2.1/32"] },
        ...{ allowedPrefixes: ["192.0.2.2/32"], allowedWorkloads: ["lab"] },
      });
      const rulesets = [...full.configuration.rulesets, ...quarantine];
      const labels = { "ringwall/quarantine": "guarded" };
      const inventory = [{ name: "guarded", workload: "guarded", labels }];
      const quarantined = {
        ...full,
        configuration: { ...full.configuration, rulesets, inventory },
      };
      expect(new Checked().flush([guarded, quarantined])).toMatch(/^[0-9a-f]{64}$/);
    },
  );

  it("count ordered rules, and each closing rule once", () => {
    const plain = configuration(4_094, [["10.0.0.0/8"]]);
    const checked = new Checked();
    // 4,094 rules in each direction, three baseline rules, `closed-in` and `closed-out`.
    expect(checked.flush([guarded, withOrderedRules(plain)])).toBe(
      "rulesPerPolicy: 8193, allowed are 8192",
    );
  });

  it("count each domain of a policy once, however many rules have it", () => {
    const having = (count: number): SourceChange => {
      const outbound = Array.from({ length: count - 1 }, (_, at) => ({
        id: `rule-${at}`,
        peers: [{ domain: `site-${at}.example.com` }, { domain: `SITE-${at + 1}.example.com.` }],
        entries: [{ protocol: "tcp" }, { protocol: "udp" }],
      }));
      const rulesets = [{ name: "sites", scope: { guarded: ["yes"] }, outbound }];
      return { kind: "configuration", configuration: { ...EMPTY_STATE.configuration, rulesets } };
    };
    const checked = new Checked();
    expect(checked.flush([guarded, having(1_025)])).toBe(
      "domainsPerPolicy: 1025, allowed are 1024",
    );
    expect(checked.flush([having(1_024)])).toMatch(/^[0-9a-f]{64}$/);
  });

  it("count the bytes of ordered rules", () => {
    const large = withOrderedRules(configuration(10, [prefixes(45_000, v6)]));
    expect(new Checked().flush([guarded, large])).toMatch(/^policyBytes: /);
  });
});
