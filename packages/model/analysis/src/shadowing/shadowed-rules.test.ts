import { parseSelector } from "@ringwall/labels";
import type { Configuration, RuleSpec, RulesetSpec } from "@ringwall/policy";
import { orderedConfigurations, workloadLists } from "@ringwall/policy/testing";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { connectionChanges } from "../connections/connection-changes.ts";
import { shadowedRules } from "./shadowed-rules.ts";

const rule = (action: RuleSpec["action"], cidr: string, ports?: string[]): RuleSpec => ({
  ...(action && { action }),
  peers: [{ cidr }],
  entries: [ports ? { protocol: "tcp", ports } : { protocol: "any" }],
});
const admin = (scope: string, ...rules: RuleSpec[]): RulesetSpec => ({
  name: "guard",
  tier: "admin",
  scope: parseSelector(scope),
  rules,
});
const SSH: RulesetSpec = {
  name: "ssh",
  scope: parseSelector("env=prod role=db"),
  rules: [rule(undefined, "10.9.1.0/24", ["22"])],
};
const DENY = rule("deny", "10.9.0.0/16");

function configurationOf(rulesets: RulesetSpec[]): Configuration {
  return { rulesets, services: [], addressGroups: [], routes: [], inventory: [] };
}

function shadowed(...rulesets: RulesetSpec[]): string[] {
  return shadowedRules(configurationOf(rulesets)).map(
    ({ ruleset, list, position }) => `${rulesets[ruleset]?.name}/${list}[${position}]`,
  );
}

describe("shadowedRules", () => {
  it.each(["env=prod", "env=prod|test", "env=* role!=web"])(
    "reports an allow rule behind an admin deny for %s",
    (scope) => expect(shadowed(admin(scope, DENY), SSH)).toEqual(["ssh/rules[0]"]),
  );

  it.each<[string, RulesetSpec]>([
    ["has a narrower scope", admin("env=prod zone=a", DENY)],
    ["excludes a label that the workloads may have", admin("env=prod zone!=a", DENY)],
    ["misses some addresses", admin("env=prod", rule("deny", "10.9.1.0/25"))],
    [
      "has an exception",
      admin("env=prod", { ...DENY, peers: [{ cidr: "10.9.0.0/16", except: ["10.9.1.7/32"] }] }),
    ],
    ["misses the port", admin("env=prod", rule("deny", "10.9.0.0/16", ["23-80"]))],
    ["is disabled", admin("env=prod", { ...DENY, enabled: false })],
    ["only passes", admin("env=prod", rule("pass", "10.9.0.0/16"))],
    ["can be bypassed by a pass rule", admin("env=prod", rule("pass", "10.9.1.7/32"), DENY)],
    ["is ordinary too", { ...SSH, name: "other" }],
  ])("reports nothing if the earlier rule %s", (_title, earlier) => {
    expect(shadowed(earlier, SSH)).toEqual([]);
  });

  it("reports a rule behind a pass rule of its own tier", () => {
    expect(shadowed(admin("env=prod", rule("pass", "10.0.0.0/8"), DENY))).toEqual([
      "guard/rules[1]",
    ]);
  });

  it("reports a baseline rule for workloads that an ordinary ruleset closes", () => {
    const baseline = {
      ...admin("env=prod role=db", rule("allow", "::/0")),
      tier: "baseline" as const,
    };
    expect(shadowed(baseline, SSH)).toEqual(["guard/rules[0]"]);
  });

  it("reports only rules that can be disabled without changing any connection", async () => {
    let reported = 0;
    const property = fc.property(orderedConfigurations, workloadLists, (configuration, list) => {
      const workloads = list.map((each) => ({ ...each, enforced: true }));
      for (const { ruleset, list: key, position } of shadowedRules(configuration)) {
        reported += 1;
        const disable = (each: RuleSpec, at: number) =>
          at === position ? { ...each, enabled: false } : each;
        const after: Configuration = {
          ...configuration,
          rulesets: configuration.rulesets.map((each, at) =>
            at === ruleset ? { ...each, [key]: each[key]?.map(disable) } : each,
          ),
        };
        const { opens, closes, outbound } = connectionChanges(configuration, after, workloads);
        expect([opens, closes, outbound?.opens ?? [], outbound?.closes ?? []].flat()).toEqual([]);
      }
    });
    await fc.assert(property, {
      numRuns: Number(process.env.ANALYSIS_RUNS ?? 400),
      examples: [[configurationOf([admin("env=prod", DENY), SSH]), []]],
    });
    expect(reported).toBeGreaterThan(0);
  }, 600_000);
});
