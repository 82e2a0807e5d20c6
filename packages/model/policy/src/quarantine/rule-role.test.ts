import { provenance, quarantineRole } from "@ringwall/rendered/decide";
import { expect, it } from "vitest";
import { compileRuleset } from "../compile-ruleset.ts";
import type { RulesetSpec } from "../model.ts";
import { quarantineRulesets } from "./rulesets.ts";

const RULESETS = quarantineRulesets({
  workload: "web",
  addresses: ["10.0.0.1/32"],
  allowedPrefixes: ["10.0.0.2/32"],
  allowedWorkloads: ["lab"],
});

const compile = (spec: RulesetSpec) =>
  compileRuleset(spec, { services: new Map(), addressGroups: new Map() });

it("marks the rendered ids of a quarantine's deny rules, and keeps their authored ids", () => {
  const rules = RULESETS.flatMap(compile);
  expect(rules.map((rule) => [rule.origin?.rule.name, quarantineRole(rule)])).toEqual([
    ["deny-from", "peer"],
    ["deny-in", "self"],
    ["forensics", undefined],
    ["deny-out", "self"],
    ["deny-to", "peer"],
    ["forensics", undefined],
  ]);
  for (const { id, authoredId } of rules) expect(provenance(id).authoredId).toBe(authoredId);
});

it.each<Partial<RulesetSpec>>([{ name: "lockdown" }, { tier: "baseline" }, { priority: 1 }])(
  "does not mark a copy of those rules with %j",
  (change) => {
    const rules = RULESETS.flatMap((spec) => compile({ ...spec, ...change }));
    expect(rules.filter(quarantineRole)).toEqual([]);
  },
);
