import { describe, expect, it } from "vitest";
import { unmatchedText } from "./unmatched.ts";

const WORKLOADS = [
  { labels: { role: "web", env: "prod" } },
  { labels: { role: "db", env: "staging" } },
];

describe("unmatchedText", () => {
  it.each([
    [{ rol: ["web"] }, "none has the label rol; existing labels: env, role"],
    [{ constructor: ["x"] }, "none has the label constructor"],
    [{ role: ["wep", "bd"] }, "role is never wep or bd; existing values: db, web"],
    [{ role: ["web"], env: ["staging"] }, "none has all of these labels"],
  ])("explains why %j matches nothing: %s", (selector, reason) => {
    expect(unmatchedText(selector, WORKLOADS)).toContain(`matches no workload now: ${reason}`);
  });

  it("says when no workload has a label", () => {
    expect(unmatchedText({ role: ["web"] }, [{ labels: {} }])).toMatch(/no workload has a label$/);
  });

  it("says when there is no workload at all", () => {
    expect(unmatchedText({ role: ["web"] }, [])).toBe(
      "role=web matches no workload now: the registry is empty",
    );
  });
});
