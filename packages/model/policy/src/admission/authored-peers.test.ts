import { describe, expect, it } from "vitest";
import type { Configuration } from "../model.ts";
import { authoredPeerFindings } from "./authored-peers.ts";

const prefixes = (first: number, count: number) =>
  Array.from({ length: count }, (_, index) => first + index).map(
    (n) => `10.${n >> 16}.${(n >> 8) & 255}.${n & 255}/32`,
  );

/** One rule over two groups that overlap and have `count` distinct prefixes together. */
function tree(count: number): Configuration {
  const addressGroups = [
    { name: "a", cidrs: prefixes(0, 40_000) },
    { name: "b", cidrs: prefixes(30_000, count - 30_000) },
  ];
  const rules = [{ peers: [{ addressGroup: "a" }, { addressGroup: "b" }] }];
  const rulesets = [{ name: "big", scope: { role: ["db"] }, rules }];
  return { rulesets, addressGroups, services: [], routes: [], inventory: [] };
}

describe("authoredPeerFindings", () => {
  it("counts distinct prefixes and refuses one too many", () => {
    expect(authoredPeerFindings(tree(65_536))).toEqual([]);
    const [finding] = authoredPeerFindings(tree(65_537));
    expect(finding).toMatchObject({ path: "rulesets[0].rules[0].peers", rule: "limit" });
    expect(finding?.warning).toBeUndefined();
  });

  it("only warns about a stored rule that does not grow", () => {
    const stored = tree(66_000);
    expect(authoredPeerFindings(stored, stored)[0]?.warning).toBe(true);
    expect(authoredPeerFindings(tree(66_001), stored)[0]?.warning).toBeUndefined();
  });
});
