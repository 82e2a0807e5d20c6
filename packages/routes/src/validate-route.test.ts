import { describe, expect, it } from "vitest";
import { validateRoute } from "./index.ts";

const GOOD = {
  sources: [{ service: "web", version: "*" }],
  destinations: [{ service: "redis" }],
  split: [
    { weight: 0, tags: { service: "redis", version: "v1" } },
    { weight: 1, tags: { service: "redis", version: "v2" } },
  ],
};

describe("validateRoute", () => {
  it("admits a route with one split of weight 0", () => {
    expect(validateRoute(GOOD)).toEqual([]);
  });

  it("finds everything at once, in order", () => {
    const findings = validateRoute({
      sources: [{ "": "x" }],
      destinations: [{ service: "redis", version: "v1" }],
      split: [{ weight: 0, tags: { service: "" } }],
    });
    expect(findings.map(({ path, code }) => [path, code])).toEqual([
      ["sources[0]", "empty"],
      ["sources[0]", "no-service"],
      ["destinations[0]", "only-service"],
      ['destinations[0]["version"]', "tag-forbidden"],
      ['split[0].tags["service"]', "empty"],
      ["split", "weight-zero"],
    ]);
    expect(findings[5]?.message).toBe(
      "split has weights that sum to 0; give at least one split a weight above 0",
    );
  });

  const to = (zone?: string) => ({ service: "redis", ...(zone && { zone }) });
  const weighted = (zone?: string, weight = 1) => ({ weight, tags: to(zone) });
  const fallback = (zone?: string) => ({ weight: 0, fallback: true, tags: to(zone) });

  it.each([
    [[weighted("a"), fallback("b"), fallback("*"), fallback()], []],
    [[weighted("a"), weighted("b", 0), fallback("b")], []],
    [[weighted("a"), { ...fallback("b"), weight: 5 }], ["split[1].weight fallback-weight"]],
    [[fallback("b"), weighted("a")], ["split[0] fallback-order"]],
    [[fallback("b")], ["split weight-zero"]],
    [[weighted(), fallback("b")], ["split[1].tags fallback-unreachable"]],
    [[weighted("a"), fallback("*"), fallback("b")], ["split[2].tags fallback-unreachable"]],
  ])("of the fallbacks in %j, reports %j", (split, expected) => {
    const findings = validateRoute({ ...GOOD, split });
    expect(findings.map(({ path, code }) => `${path} ${code}`)).toEqual(expected);
  });

  it("does not mistake an inherited property for the service tag", () => {
    const tags = Object.create({ service: "redis" });
    expect(validateRoute({ ...GOOD, sources: [tags] }).map(({ code }) => code)).toEqual([
      "need-tag",
      "no-service",
    ]);
  });
});
