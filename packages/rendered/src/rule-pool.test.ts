import * as fc from "fast-check";
import { expect, it } from "vitest";
import { assemble, canonical, content, RulePool } from "./index.ts";
import { policy } from "./policies.arbitrary.ts";

it("assembles equal policies with a pool of rules, and shares the rules and routes", async () => {
  const pool = new RulePool();
  const stored = new Map<string, Uint8Array>();
  const property = fc.property(policy.map(canonical), (whole) => {
    const { digest, objects } = content(whole);
    for (const [name, bytes] of objects) stored.getOrInsert(name, bytes);
    const build = () =>
      assemble(objects.get(digest), (name) => stored.get(name), whole.version, pool);
    const [one, other] = [build(), build()];
    expect(one).toEqual(whole);
    for (const list of ["inboundRules", "orderedRules", "outboundRoutes"] as const) {
      for (const [at, rule] of one[list].entries()) expect(other[list][at]).toBe(rule);
    }
  });
  await fc.assert(property, { numRuns: 300 });
});
