import { authoredRules } from "../authored-rules.ts";
import { emptyListKey, matchesNothing } from "../entry-ports.ts";
import type { Finding } from "../finding.ts";
import type { Configuration, EntrySpec } from "../model.ts";

/** The message for `ports` or `types` without a value. */
export function emptyListMessage(key: "ports" | "types"): string {
  return `no ${key} are listed; list some, or omit the key to match all ${key}`;
}

/** Finds `ports: []` and `types: []`, which a template easily produces. `matchesNothing` says what a stored one means. */
export function findEmptyLists({ rulesets, services }: Configuration): Finding[] {
  const findings: Finding[] = [];
  const check = (entries: readonly EntrySpec[], path: () => string) => {
    entries.forEach((entry, index) => {
      const key = emptyListKey(entry);
      if (key === undefined) return;
      const at = `${path()}.entries[${index}].${key}`;
      findings.push({ path: at, rule: "ports-empty", message: emptyListMessage(key) });
    });
  };
  services.forEach(({ entries }, index) => {
    check(entries, () => `services[${index}]`);
  });
  rulesets.forEach((ruleset, index) => {
    for (const { rule, list, position } of authoredRules(ruleset)) {
      check(rule.entries ?? [], () => `rulesets[${index}].${list}[${position}]`);
    }
  });
  return findings;
}

/** Names the rulesets and services with an empty list on which an enabled allow rule relies. */
export function findVoidAllows({ rulesets, services }: Configuration): {
  rulesets: string[];
  services: string[];
} {
  const isVoid = (entry: EntrySpec) => matchesNothing(entry);
  const allows = rulesets
    .filter(({ enabled }) => enabled !== false)
    .flatMap((ruleset) =>
      authoredRules(ruleset).map(({ rule }) => ({ ...rule, ruleset: ruleset.name })),
    )
    .filter(({ enabled, action = "allow" }) => enabled !== false && action === "allow");
  const used = new Set(allows.flatMap((rule) => rule.services ?? []));
  return {
    rulesets: [
      ...new Set(allows.flatMap(({ entries, ruleset }) => (entries?.some(isVoid) ? ruleset : []))),
    ],
    services: services.flatMap(({ name, entries }) =>
      used.has(name) && entries.some(isVoid) ? name : [],
    ),
  };
}
