import { describe, expect, it } from "vitest";
import {
  EVERY_WORKLOAD,
  formatSelector,
  matches,
  parseSelector,
  parseWildcardSelector,
  selectorTerms,
} from "./index.ts";

describe("negated and presence terms", () => {
  const workloads = {
    prod: { app: "web", env: "prod" },
    lab: { app: "web", env: "lab" },
    bare: { app: "web" },
    unlabelled: {},
  };

  it.each([
    ["app=web env!=lab|dev", ["prod", "bare"]],
    ["env=*", ["prod", "lab"]],
    ["app=* env!=*", ["bare"]],
    ["env!=prod env=*", ["lab"]],
  ])("%s matches %j and round-trips", (text, expected) => {
    const selector = parseSelector(text);
    const found = Object.entries(workloads).filter(([, labels]) => matches(selector, labels));
    expect(found.map(([name]) => name)).toEqual(expected);
    expect(formatSelector(selector)).toBe(text);
  });

  it("stores the terms under keys that no label can have", () => {
    const selector = parseSelector("a=1 b != 2|3, c = * d!=*");
    expect(selector).toEqual({ a: ["1"], "b!": ["2", "3"], "c?": ["*"], "d!": ["*"] });
    expect(selectorTerms(selector)).toEqual([
      { key: "a", operator: "in", values: ["1"] },
      { key: "b", operator: "not-in", values: ["2", "3"] },
      { key: "c", operator: "present", values: [] },
      { key: "d", operator: "absent", values: [] },
    ]);
  });

  it.each([
    ["env!=lab", /add a term with =/],
    ["env!=* app!=web", /add a term with =/],
    ["env=a|*", /only value/],
    ["a=b env!=x env!=y", /named twice.*env!=a\|b/],
    ["a=b env!!=x", /label key/],
    ["env?=*", /label key/],
    ["*", /label key/],
  ])("refuses %s", (text, message) => {
    expect(() => parseSelector(text)).toThrow(message);
  });

  it("matches nothing without a positive term or with an empty negation", () => {
    expect(matches({ "env!": ["lab"] }, workloads.prod)).toBe(false);
    expect(matches({ app: ["web"], "env!": [] }, workloads.prod)).toBe(false);
  });

  it("matches even an unlabelled workload with EVERY_WORKLOAD", () => {
    expect(matches(EVERY_WORKLOAD, {})).toBe(true);
    expect(formatSelector(EVERY_WORKLOAD)).toBe("*");
    expect(parseWildcardSelector(" * ")).toEqual(EVERY_WORKLOAD);
  });

  it("narrows the term * by the other terms", () => {
    const selector = parseWildcardSelector("* env!=lab");
    const found = Object.entries(workloads).filter(([, labels]) => matches(selector, labels));
    expect(found.map(([name]) => name)).toEqual(["prod", "bare", "unlabelled"]);
    expect(formatSelector(selector)).toBe("* env!=lab");
    expect(selectorTerms(selector)).toEqual([{ key: "env", operator: "not-in", values: ["lab"] }]);
    expect(() => parseWildcardSelector("*=a")).toThrow(/label key/);
  });

  it("treats * under a plain key as a literal value", () => {
    expect(matches({ env: ["*"] }, workloads.prod)).toBe(false);
  });
});
