import { memoize } from "@ringwall/wire";
import { authoredRules } from "../authored-rules.ts";
import { peerPrefixes } from "../except.ts";
import type { Finding } from "../finding.ts";
import { LIMITS } from "../limits.ts";
import type { AddressGroupSpec, Configuration, PeerSpec, RulesetSpec } from "../model.ts";

/** The first rule of a ruleset whose prefixes alone exceed the limit on peers. */
interface OversizedRule {
  readonly path: string;
  readonly prefixes: number;
}

/**
 * Finds rules whose prefixes alone exceed the peer limit, even if no workload is in scope yet. The
 * finding is only a warning if the ruleset had at least as many prefixes in `before`. Paths start
 * with the list name, as `locateFindings` expects.
 */
export function authoredPeerFindings(after: Configuration, before?: Configuration): Finding[] {
  const found = oversizedRules(after);
  const known = found.size > 0 && before !== undefined ? oversizedRules(before) : undefined;
  return [...found].map(([ruleset, { path, prefixes }]) => ({
    path,
    rule: "limit",
    message:
      `the rule has ${prefixes} prefixes, but the limit is ${LIMITS.peersPerRule}; ` +
      "split it into several rules, or use wider prefixes",
    ...(prefixes <= (known?.get(ruleset)?.prefixes ?? 0) ? { warning: true } : {}),
  }));
}

function oversizedRules({ rulesets, addressGroups }: Configuration): Map<string, OversizedRule> {
  const oversizedRuleOf = createRuleFinder(addressGroups);
  const found = new Map<string, OversizedRule>();
  rulesets.forEach((ruleset, index) => {
    const rule = oversizedRuleOf(ruleset);
    if (rule !== null)
      found.set(ruleset.name, { ...rule, path: `rulesets[${index}].${rule.path}` });
  });
  return found;
}

/** Counts each ruleset's prefixes once, until an address group changes. */
const createRuleFinder = memoize((addressGroups: readonly AddressGroupSpec[]) => {
  const groups = new Map(addressGroups.map(({ name, cidrs }) => [name, cidrs]));
  return memoize((ruleset: RulesetSpec): OversizedRule | null => {
    if (ruleset.enabled === false) return null;
    for (const { rule, list, position } of authoredRules(ruleset)) {
      const prefixes = rule.enabled === false ? 0 : countIfOversized(rule.peers, groups);
      if (prefixes > 0) return { path: `${list}[${position}].peers`, prefixes };
    }
    return null;
  });
});

/** Returns the number of distinct prefixes in `peers` if it exceeds the limit, otherwise 0. */
function countIfOversized(
  peers: readonly PeerSpec[],
  groups: ReadonlyMap<string, readonly string[]>,
): number {
  const lists = peers.map((peer) => peerPrefixes(peer, groups));
  if (lists.reduce((sum, { length }) => sum + length, 0) <= LIMITS.peersPerRule) return 0;
  const { size } = new Set([...new Set(lists)].flat());
  return size > LIMITS.peersPerRule ? size : 0;
}
