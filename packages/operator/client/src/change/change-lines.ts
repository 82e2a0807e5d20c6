/**
 * The only reader of the lines that describe a policy version's changes. Services send them as text,
 * without fields.
 */
import { withRuleNames } from "../explain/index.ts";

/** A rendered route's weights and endpoints cover all ports and families, so they are no shares. */
const ROUTE_NUMBERS = /^(upsert route \S+ via=\S+) weights=\S* endpoints=\d+/;
/** The renderer divides a split by port, family and weight, and appends those to its key. */
const KEY_SUFFIX = /#(?:tcp|udp)\/\S*/;
/** Rules that nobody wrote, such as the one that closes a direction, have no UUID. */
const NAMES_RULE = /\b(?:rule|peers) \S*[0-9a-f]{8}-/i;

/** True if a change is about a rule that `ruleNames` lacks. */
export function lacksRuleName(change: string, ruleNames: ReadonlyMap<string, string>): boolean {
  return NAMES_RULE.test(change) && withRuleNames(change, ruleNames) === change;
}

/** Formats the changes of a policy version with rule names, and without the renderer's internals. */
export function changeLines(
  changes: readonly string[],
  ruleNames: ReadonlyMap<string, string>,
): string[] {
  const lines = changes.map((change) =>
    withRuleNames(change, ruleNames).replace(ROUTE_NUMBERS, "$1").replace(KEY_SUFFIX, ""),
  );
  return [...new Set(lines)];
}
