import { type RuleDeadline, ruleDeadline } from "@ringwall/analysis";
import {
  type AuthoredRule,
  authoredIdOf,
  authoredRuleId,
  authoredRules,
  CLOSED_IN,
  CLOSED_OUT,
  type Configuration,
  expiringRules,
} from "@ringwall/policy";
import { memoize } from "@ringwall/wire";

/** Returns a rule's name within its ruleset, or its position if it has none: `outbound[0]`. */
export function authoredRuleName({ rule, list, position }: AuthoredRule): string {
  return rule.name ?? `${list}[${position}]`;
}

/** Maps rule ids to `<ruleset>/<rule>` display names. Rendered policies contain only the ids. */
export const ruleNames: (configuration: Configuration) => ReadonlyMap<string, string> =
  memoize(nameRules);

function nameRules(configuration: Configuration): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  for (const ruleset of configuration.rulesets) {
    for (const authored of authoredRules(ruleset)) {
      const id = authoredRuleId(ruleset.name, authored.rule, authored.list);
      names.set(id, `${ruleset.name}/${authoredRuleName(authored)}`);
    }
  }
  return names;
}

/** Maps the ids of the rules that expire to their deadlines. */
export function ruleDeadlines(configuration: Configuration): ReadonlyMap<string, RuleDeadline> {
  return new Map(
    expiringRules(configuration).map(({ ruleset, rule, list }) => [
      authoredRuleId(ruleset.name, rule, list),
      ruleDeadline(rule),
    ]),
  );
}

/** True for the authored id of the rule by which ordinary rulesets deny what they do not allow. */
export function isClosingRule(authoredId: string): boolean {
  return authoredId === CLOSED_IN.authoredId || authoredId === CLOSED_OUT.authoredId;
}

/** A UUID, with the prefix that it has in the rule of a quarantine or a grant. */
const RULE_ID =
  /\b(?:quarantine-\w+:|grant:)?[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\b/gi;

const MODE = /\bENFORCEMENT_MODE_([A-Z]+)\b/g;

/** Replaces known rule ids with their names, and mode enum names with plain words. */
export function withRuleNames(text: string, names: ReadonlyMap<string, string>): string {
  return text
    .replace(
      RULE_ID,
      (id) => names.get(authoredIdOf(id).toLowerCase()) ?? names.get(authoredIdOf(id)) ?? id,
    )
    .replace(MODE, (_name, mode: string) => mode.toLowerCase());
}
