import { admit, hasErrors } from "@ringwall/policy";
import { SeededRandom } from "@ringwall/testkit";
import { describe, expect, it } from "vitest";
import { drawNamedFleet } from "../../support/agreement/draw-fleet.ts";
import { findDisagreements } from "./check-agreement.ts";

/** `.ci/run agreement` runs many more. */
const SEEDS = Array.from({ length: 32 }, (_, at) => at + 1);

describe("random ordered policies", { timeout: 180_000 }, () => {
  it("pass admission", { tags: "core" }, () => {
    const findings = SEEDS.map((seed) =>
      admit(drawNamedFleet(new SeededRandom(seed)).configuration),
    );
    expect(findings.filter(hasErrors)).toEqual([]);
  });

  it("get the same verdicts from the oracle, the engine, explain and the matrix", {
    tags: "core",
  }, () => {
    for (const seed of SEEDS) expect(findDisagreements(seed).slice(0, 5)).toEqual([]);
  });

  it("agree for two workloads that admit callers only on an interface, of which one is denied at the source", () => {
    expect(findDisagreements(1429)).toEqual([]);
  });
});
