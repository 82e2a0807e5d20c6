import type { QuarantineRole } from "@ringwall/rendered/decide";
import type { RuleSpec, RulesetSpec } from "../model.ts";
import { QUARANTINE_LABEL } from "./labels.ts";
import { quarantineKeyOf } from "./rulesets.ts";

/**
 * Returns the role of a deny rule that `quarantineRulesets` wrote. Any other rule has none, even one
 * that denies the same traffic at the same position.
 */
export function authoredQuarantineRole(
  ruleset: RulesetSpec,
  rule: RuleSpec,
): QuarantineRole | undefined {
  const key = ruleset.priority === 0 ? quarantineKeyOf(ruleset) : undefined;
  if (key === undefined || rule.action !== "deny" || rule.expires !== undefined) return undefined;
  const isFirst = rule === ruleset.rules?.[0] || rule === ruleset.outbound?.[0];
  if (!isFirst || rule.entries?.[0]?.protocol !== "any") return undefined;
  if (ruleset.scope[QUARANTINE_LABEL]?.includes(key)) return "self";
  const deniesIt = rule.peers.some(({ workloads }) => workloads?.[QUARANTINE_LABEL]?.includes(key));
  return deniesIt ? "peer" : undefined;
}
