/** A rule's deadline as every answer shows it. */
import { deadlineOf, isEnded, type RuleSpec } from "@ringwall/policy";
import {
  type DecisionRule,
  deadlineText,
  hasEnded,
  type TimeBounds,
} from "@ringwall/rendered/decide";

/** Both fields are absent for a rule that never ends. */
export interface RuleDeadline {
  /** In UTC, such as `2027-03-01T18:00:00Z`. */
  readonly expires?: string;
  readonly hasEnded?: true;
}

/** Returns the deadline of a rule in the result of `configurationAt`. */
export function ruleDeadline(rule: RuleSpec): RuleDeadline {
  const unixS = deadlineOf(rule);
  if (unixS === undefined) return {};
  return { expires: deadlineText(unixS), ...(isEnded(rule) && { hasEnded: true }) };
}

/** Returns a rendered rule's deadline. A policy omits one that has passed, which `authored` then supplies. */
export function renderedDeadline(
  rule: Pick<DecisionRule, "action" | "expiresUnixS">,
  now: number | TimeBounds,
  authored: RuleDeadline = {},
): RuleDeadline {
  if (rule.expiresUnixS === undefined) return authored.hasEnded ? authored : {};
  const bounds = typeof now === "number" ? { earliestMs: now, latestMs: now } : now;
  return {
    expires: deadlineText(rule.expiresUnixS),
    ...(hasEnded(rule, bounds) && { hasEnded: true }),
  };
}

/** Returns `until T` or `ended at T`. Empty without a deadline. */
export function deadlinePhrase({ expires, hasEnded }: RuleDeadline): string {
  if (expires === undefined) return "";
  return `${hasEnded ? "ended at" : "until"} ${expires}`;
}

/** Appends `deadlinePhrase` in parentheses, if there is a deadline. */
export function withDeadline(text: string, deadline: RuleDeadline): string {
  return deadline.expires === undefined ? text : `${text} (${deadlinePhrase(deadline)})`;
}
