import { describe, expect, it } from "vitest";
import { unmatchedText } from "./unmatched.ts";

const WORKLOADS = [
  { labels: { role: "web", env: "prod" } },
  { labels: { role: "db", env: "staging" } },
];

describe("unmatchedText", () => {
  it.each([
    [{ rol: ["web"] }, "nobody has the label rol; there are env, role"],
    [{ role: ["wep", "bd"] }, "role is never wep or bd; it is db, web"],
    [{ role: ["web"], env: ["staging"] }, "nobody has all of these labels"],
  ])("explains why %j matches nothing: %s", (selector, reason) => {
    expect(unmatchedText(selector, WORKLOADS)).toContain(`matches no workload now: ${reason}`);
  });

  it("says when there is no workload at all", () => {
    expect(unmatchedText({ role: ["web"] }, [])).toBe(
      "role=web matches no workload now: there is none",
    );
  });
});
