import { authoredRuleId, type Configuration } from "@ringwall/policy";

/** Maps rule ids to `<ruleset>/<rule>` display names. Rendered policies contain only the ids. */
export function ruleNames(configuration: Configuration): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  for (const ruleset of configuration.rulesets) {
    ruleset.rules?.forEach((rule, index) => {
      const name = rule.name ?? `rules[${index}]`;
      names.set(authoredRuleId(ruleset.name, rule), `${ruleset.name}/${name}`);
    });
  }
  return names;
}

const UUID = /\b[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\b/gi;

const MODE = /\bENFORCEMENT_MODE_([A-Z]+)\b/g;

/** Replaces known rule ids with their names, and mode enum names with plain words. */
export function withRuleNames(text: string, names: ReadonlyMap<string, string>): string {
  return text
    .replace(UUID, (id) => names.get(id.toLowerCase()) ?? names.get(id) ?? id)
    .replace(MODE, (_name, mode: string) => mode.toLowerCase());
}
