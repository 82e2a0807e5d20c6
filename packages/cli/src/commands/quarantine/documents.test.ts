import {
  authoredRuleId,
  authoredRules,
  quarantineRulesets,
  type RulesetSpec,
} from "@ringwall/policy";
import { expect, it } from "vitest";
import { withFreeRuleIds } from "./documents.ts";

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
  const rules = taken.map((id) => ({ id: id.toUpperCase(), peers: [] }));
  const ids = idsOf(withFreeRuleIds(SPECS, [{ name: "app", scope: { role: ["db"] }, rules }]));
  expect(new Set([...taken, ...ids]).size).toBe(8);
});
