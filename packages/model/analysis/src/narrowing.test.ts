import type { PartySpec } from "@ringwall/policy";
import { configurations, orderedConfigurations, workloadLists } from "@ringwall/policy/testing";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { failedTests } from "./connection-tests/failed-tests.ts";
import { surelyPassesTests } from "./connection-tests/passes-tests.ts";
import { closingWorkloads } from "./connections/connection-changes.ts";

const RUNS = 500;
const trees = fc.oneof(configurations, orderedConfigurations, orderedConfigurations);
const fleets = workloadLists.filter(({ length }) => length > 3);
const selector = fc
  .tuple(fc.constantFrom("app", "env", "tier"), fc.constantFrom("a", "b", "c"))
  .map(([key, value]) => ({ [key]: [value] }));

it("finds the same closing workloads for an edit of one ruleset as in the whole fleet", async () => {
  let closing = 0;
  const property = fc.property(trees, fleets, selector, (tree, fleet, scope) => {
    const workloads = fleet.map((each) => ({ ...each, enforced: true }));
    const [first, second, ...rest] = tree.rulesets;
    const [before = tree, after = tree] = [first, second].map((spec) => ({
      ...tree,
      rulesets: spec === undefined ? rest : [{ ...spec, name: "edited", scope }, ...rest],
    }));
    const list = (...given: Parameters<typeof closingWorkloads>) =>
      Object.values(closingWorkloads(...given)).map((ids) => ids.toSorted());
    // A copy shares no list with `before`, so the change cannot be narrowed.
    const whole = list(before, structuredClone(after), workloads);
    expect(list(before, after, workloads)).toEqual(whole);
    closing += whole.flat().length;
  });
  await fc.assert(property, { numRuns: RUNS });
  expect(closing).toBeGreaterThan(0);
});

it("never passes a connection test that fails in the whole fleet", async () => {
  const party: fc.Arbitrary<PartySpec> = fc.oneof(
    fc.record({ workloads: selector }),
    fc.record({ workload: fc.constantFrom("w1", "w2", "w3") }),
    fc.constantFrom<PartySpec>({ outside: true }, { cidr: "10.0.0.1" }, { cidr: "fd00::/126" }),
  );
  let passed = 0;
  const property = fc.property(trees, fleets, party, party, (tree, workloads, from, to) => {
    for (const assertion of [{ allowed: ["85/tcp"] }, { denied: ["85/tcp"] }, { allowed: [] }]) {
      const connectionTests = [{ name: "t", tests: [{ from, to, ...assertion }] }];
      if (!surelyPassesTests({ ...tree, connectionTests }, workloads)) continue;
      expect(failedTests({ ...tree, connectionTests }, workloads, tree)).toEqual([]);
      passed += 1;
    }
  });
  await fc.assert(property, { numRuns: RUNS });
  expect(passed).toBeGreaterThan(RUNS / 4);
});
