/** Looks ahead from a configuration as it applies now. */

import {
  authoredRuleId,
  type Configuration,
  type ExpiringRule,
  expiringRules,
  expiringRulesOf,
  grantIdOf,
  isEnded,
  type RuleSpec,
  type RulesetSpec,
} from "@ringwall/policy";
import { authoredIdOf, isGrantRule } from "@ringwall/rendered/decide";
import { memoize } from "@ringwall/wire";

/** Returns the enabled rules that apply now and will end, the earliest first. */
export const temporaryRules: (configuration: Configuration) => readonly ExpiringRule[] = memoize(
  (configuration) =>
    expiringRules(configuration).filter(
      ({ ruleset, rule }) => ruleset.enabled !== false && rule.enabled !== false && !isEnded(rule),
    ),
);

/** Returns the distinct deadlines of some rules in Unix seconds, in ascending order. */
export function deadlinesOf(rules: readonly ExpiringRule[]): number[] {
  return [...new Set(rules.map(({ expiresUnixS }) => expiresUnixS))].sort((a, b) => a - b);
}

/**
 * Ends some of the `temporaryRules` early. Unlike `configurationAt`, it can choose them by more than the
 * time, and leaves the labels alone. Returns `configuration` itself if it ends none.
 */
export function withRulesEnded(
  configuration: Configuration,
  isChosen: (rule: ExpiringRule) => boolean,
): Configuration {
  const chosen = Map.groupBy(
    temporaryRules(configuration).filter(isChosen),
    (each) => each.ruleset,
  );
  if (chosen.size === 0) return configuration;
  const rulesets = configuration.rulesets.flatMap((spec): RulesetSpec | [] => {
    const ending = chosen.get(spec);
    if (ending === undefined) return spec;
    if (ending.length === expiringRulesOf(spec).length && grantIdOf(spec) !== undefined) return [];
    const mark = (rule: RuleSpec) =>
      ending.some((each) => each.rule === rule) ? { ...rule, hasEnded: true } : rule;
    return {
      ...spec,
      ...(spec.rules && { rules: spec.rules.map(mark) }),
      ...(spec.outbound && { outbound: spec.outbound.map(mark) }),
    };
  });
  return { ...configuration, rulesets };
}

/** Returns the configuration once a deadline has passed. */
export function afterDeadline(configuration: Configuration, unixS: number): Configuration {
  return withRulesEnded(configuration, ({ expiresUnixS }) => expiresUnixS <= unixS);
}

/** Returns the configuration without the access that will end, so that nothing lasting is built on it. */
export const withoutTemporaryAccess: (configuration: Configuration) => Configuration = memoize(
  (configuration) => withRulesEnded(configuration, ({ rule }) => rule.action !== "deny"),
);

/** Returns a rule as it was written, without the mark that it has ended. */
export function withoutEnd(rule: RuleSpec): RuleSpec {
  if (!isEnded(rule)) return rule;
  const { hasEnded: _, ...written } = rule;
  return written;
}

/** Returns a test for the rendered id of a rule that has a deadline, or of a grant that may be gone. */
export const temporaryRuleTest: (rulesets: readonly RulesetSpec[]) => (id: string) => boolean =
  memoize((rulesets) => {
    const ids = new Set(
      rulesets
        .filter((spec) => grantIdOf(spec) === undefined)
        .flatMap(expiringRulesOf)
        .map(({ ruleset, rule, list }) => authoredRuleId(ruleset.name, rule, list)),
    );
    return (id) => isGrantRule({ id }) || (ids.size > 0 && ids.has(authoredIdOf(id)));
  });
