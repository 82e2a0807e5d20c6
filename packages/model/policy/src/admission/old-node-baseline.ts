import { isOldBaselineRule } from "@ringwall/rendered/decide";
import { compileRuleset } from "../compile-ruleset.ts";
import type { Finding } from "../finding.ts";
import type { Configuration } from "../model.ts";

const RULESETS = ["kubernetes-nodes", "kubernetes-etcd"];
const NO_DEFINITIONS = { services: new Map(), addressGroups: new Map() };
const MESSAGE =
  "this rule is from the node baseline of 0.8.0, so its fallback port stays open to everyone; delete the rule, or rename it to close the port to all but its peers";

/** Warns of the stored rules that list a fallback port without closing it. */
export function findOldBaselineRules({ rulesets }: Configuration): Finding[] {
  return rulesets.flatMap((ruleset, index) =>
    (RULESETS.includes(ruleset.name) ? compileRuleset(ruleset, NO_DEFINITIONS) : [])
      .filter(isOldBaselineRule)
      .map(({ origin }): Finding => {
        const path = `rulesets[${index}].rules[${origin?.position}]`;
        return { path, rule: "fallback-open", message: MESSAGE, warning: true };
      }),
  );
}
