import { parseInstant } from "@ringwall/text-formats/instant";
import { memoize } from "@ringwall/wire";
import { type AuthoredRule, authoredRules } from "../authored-rules.ts";
import type { Configuration, RuleSpec, RulesetSpec } from "../model.ts";

/** A rule that has a deadline, and where it is written. */
export interface ExpiringRule extends AuthoredRule {
  readonly ruleset: RulesetSpec;
  readonly expiresUnixS: number;
}

/** A rule that `configurationAt` has found to be past its deadline. */
export interface EndedRule extends RuleSpec {
  readonly hasEnded: true;
}

/** Returns an admitted rule's deadline in whole Unix seconds. Undefined if it never ends. */
export function deadlineOf(rule: RuleSpec): number | undefined {
  return rule.expires === undefined ? undefined : readDeadline(rule);
}

/** Admission refuses an invalid time. Without admission, such a rule has ended. */
const readDeadline = memoize(({ expires = "" }: RuleSpec): number =>
  Math.max(1, Math.floor((parseInstant(expires)?.unixMs ?? 0) / 1000)),
);

/** True for a rule of the result of `configurationAt` that no longer applies. */
export function isEnded(rule: RuleSpec): rule is EndedRule {
  return "hasEnded" in rule;
}

/** Returns a ruleset's rules that have deadlines, the earliest first, whether or not they are enabled. */
export const expiringRulesOf = memoize((ruleset: RulesetSpec): readonly ExpiringRule[] =>
  authoredRules(ruleset)
    .flatMap((authored) => {
      const expiresUnixS = deadlineOf(authored.rule);
      return expiresUnixS === undefined ? [] : [{ ...authored, ruleset, expiresUnixS }];
    })
    .sort(byDeadline),
);

/** Like `expiringRulesOf`, for all rulesets. */
export const expiringRules = memoize(({ rulesets }: Configuration): readonly ExpiringRule[] =>
  rulesets.filter(hasDeadline).flatMap(expiringRulesOf).sort(byDeadline),
);

function hasDeadline({ rules, outbound }: RulesetSpec): boolean {
  const expires = (rule: RuleSpec) => rule.expires !== undefined;
  return rules?.some(expires) === true || outbound?.some(expires) === true;
}

function byDeadline(a: ExpiringRule, b: ExpiringRule): number {
  return a.expiresUnixS - b.expiresUnixS;
}
