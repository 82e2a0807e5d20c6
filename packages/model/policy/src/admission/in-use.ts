import { authoredRules } from "../authored-rules.ts";
import { diffLists } from "../diff-lists.ts";
import { type Finding, sortFindings } from "../finding.ts";
import type { Configuration } from "../model.ts";

/**
 * Finds services and address groups that `after` deletes while its rules still refer to them. Each
 * is reported once, with the first rule that uses it. The findings have no file or path, because
 * the document is gone.
 */
export function findInUse(before: Configuration, after: Configuration): Finding[] {
  const services = removedNames(before.services, after.services);
  const groups = removedNames(before.addressGroups, after.addressGroups);
  if (services.size + groups.size === 0) return [];
  const findings = new Map<string, Finding>();
  const note = (what: string, user: string) => {
    if (findings.has(what)) return;
    const message = `${what} is used by ${user}; update that rule first`;
    findings.set(what, { path: "", rule: "in-use", message });
  };
  for (const ruleset of after.rulesets) {
    for (const { rule, list, position } of authoredRules(ruleset)) {
      const user = `ruleset "${ruleset.name}", ${list}[${position}]`;
      for (const name of rule.services ?? []) {
        if (services.has(name)) note(`service "${name}"`, user);
      }
      for (const { addressGroup } of rule.peers) {
        if (addressGroup !== undefined && groups.has(addressGroup)) {
          note(`address group "${addressGroup}"`, user);
        }
      }
    }
  }
  return sortFindings([...findings.values()]);
}

/** Returns the names that are in `before` but not in `after`. */
function removedNames(before: readonly { name: string }[], after: readonly { name: string }[]) {
  const { removed, added } = diffLists(before, after);
  const kept = new Set(added.map(({ name }) => name));
  return new Set(removed.flatMap(({ name }) => (kept.has(name) ? [] : [name])));
}
