import {
  type AssembledConfiguration,
  authoredRuleId,
  type Configuration,
  type ExpiringRule,
  expiringRules,
  type Finding,
  grantIdOf,
  locateFindings,
} from "@ringwall/policy";
import { deadlineText } from "@ringwall/rendered/decide";

/**
 * Returns a warning, with file and line, for each rule of an authored tree that has ended. With `before`, it
 * leaves out those that were there already with the same deadline.
 */
export function endedRuleFindings(
  { configuration, sources }: AssembledConfiguration,
  nowMs: number,
  before?: Configuration,
): Finding[] {
  const endedIn = (side: Configuration) =>
    expiringRules(side).filter(({ expiresUnixS }) => expiresUnixS * 1000 <= nowMs);
  const keyOf = ({ ruleset, rule, list, expiresUnixS }: ExpiringRule) =>
    `${authoredRuleId(ruleset.name, rule, list)} ${expiresUnixS}`;
  const known = new Set(before && endedIn(before).map(keyOf));
  const findings = endedIn(configuration)
    // An ended grant is about to be deleted, and belongs to no repo.
    .filter((each) => (before !== undefined || !grantIdOf(each.ruleset)) && !known.has(keyOf(each)))
    .map(
      ({ ruleset, list, position, expiresUnixS }): Finding => ({
        path: `rulesets[${configuration.rulesets.indexOf(ruleset)}].${list}[${position}].expires`,
        rule: "rule-ended",
        message: `this rule ended at ${deadlineText(expiresUnixS)} and matches nothing; remove it, or set a later time`,
        warning: true,
      }),
    );
  return locateFindings(findings, sources);
}
