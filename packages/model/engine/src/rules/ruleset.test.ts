import { Protocol } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { joinRules, type Ruleset } from "./ruleset.ts";

/** Builds a ruleset whose rules can be identified by `source`. */
function ruleset(name: string, source: number, ids: readonly string[]): Ruleset {
  const rule = { protocol: Protocol.TCP, ports: [], source, writtenWith: "", encoded: undefined };
  const rules = ids.map((authored) => ({ ...rule, authored, ordering: undefined }));
  return {
    index: source,
    spec: { name, scope: {}, rules: [] },
    scope: 0,
    rules,
    closesInbound: true,
    closedIn: undefined,
  };
}

describe("joinRules", () => {
  it("resolves a duplicate rule id in favour of the later ruleset name, in any input order", () => {
    const both = [ruleset("a", 1, ["z", "y"]), ruleset("b", 2, ["y", "x"])];
    for (const rulesets of [both, both.toReversed()]) {
      const joined = joinRules(rulesets).map(({ authored, source }) => `${authored} ${source}`);
      expect(joined).toEqual(["x 2", "y 2", "z 1"]);
    }
  });
});
