import type { RuleSpec, RulesetSpec } from "./model.ts";

/** The key of a ruleset that holds a rule. The rules under `rules` are inbound. */
export type RuleList = "rules" | "outbound";

/** A rule and its position in its ruleset. */
export interface AuthoredRule {
  readonly rule: RuleSpec;
  readonly list: RuleList;
  /** Index in the list, from 0. */
  readonly position: number;
}

/** Returns a ruleset's inbound rules, then its outbound rules, including disabled ones. */
export function authoredRules({ rules = [], outbound = [] }: RulesetSpec): AuthoredRule[] {
  const all = rules.map((rule, position): AuthoredRule => ({ rule, list: "rules", position }));
  for (const [position, rule] of outbound.entries()) all.push({ rule, list: "outbound", position });
  return all;
}
