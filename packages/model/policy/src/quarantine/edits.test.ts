import { expect, it } from "vitest";
import { authoredRules } from "../authored-rules.ts";
import type { RulesetSpec } from "../model.ts";
import { authoredRuleId } from "../rule-id.ts";
import { withFreeRuleIds } from "./edits.ts";
import { quarantineRulesets } from "./rulesets.ts";

const SPECS = quarantineRulesets({
  workload: "web-1",
  addresses: ["10.30.0.1/32"],
  allowedPrefixes: [],
  allowedWorkloads: [],
});

const idsOf = (specs: readonly RulesetSpec[]) =>
  specs.flatMap((spec) =>
    authoredRules(spec).map(({ rule, list }) => authoredRuleId(spec.name, rule, list)),
  );

it("keeps the derived rule ids if no other ruleset uses them", () => {
  expect(withFreeRuleIds(SPECS, SPECS)).toEqual(SPECS);
});

it("avoids the rule ids that an author has taken in advance", () => {
  const taken = idsOf(SPECS);
  for (const expected of [8, 12]) {
    const rules = taken.map((id) => ({ id: id.toUpperCase(), peers: [] }));
    taken.push(...idsOf(withFreeRuleIds(SPECS, [{ name: "app", scope: { role: ["db"] }, rules }])));
    expect(new Set(taken).size).toBe(expected);
  }
});
