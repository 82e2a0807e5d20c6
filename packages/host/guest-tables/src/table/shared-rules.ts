/** Gives an allow rule that many bodies have a chain of its own, so that it is written only once. */

import { type Chain, formatRule, type Rule, typedChain } from "@ringwall/nftables";
import { RuleAction } from "@ringwall/wire";
import type { GuestRule, RuleMoves } from "./body-rules.ts";
import { type MatchedSets, ruleMatches } from "./shared-sets.ts";

/** The chain of one rule. Bodies jump to it. */
interface SharedRule {
  /** The rule's direction and id. Bodies can have different versions of one rule. */
  readonly identity: string;
  readonly chain: Chain;
}

/** The shared rules of a table. */
export interface SharedRules {
  /** By `GuestRule.key`. */
  readonly byKey: ReadonlyMap<string, SharedRule>;
  readonly nextNumber: number;
  /** True if a chain of the previous table has kept its name and has other nft rules. */
  readonly rewritesChains: boolean;
}

/** The shared rules of an empty table. */
export const NO_SHARED_RULES: SharedRules = {
  byKey: new Map(),
  nextNumber: 0,
  rewritesChains: false,
};

/** A rule that fewer bodies have stays in their chains, which saves new connections a jump. */
const MIN_BODIES = 4;

/**
 * Returns the chains for `rules`, which are those of all bodies. A rule keeps its chain while any
 * body has it, so that a body that comes and goes does not change the others. With `mayRewrite`, the
 * new version of a rule takes the name of a chain that no body needs any more.
 */
export function assignSharedRules(
  rules: readonly GuestRule[],
  sets: MatchedSets,
  before: SharedRules,
  mayRewrite: boolean,
): SharedRules {
  const former = [...before.byKey.values()];
  const free = new Map(former.map((shared) => [contentOf(shared.chain.rules), shared]));
  const byKey = new Map<string, SharedRule>();
  const changed = findCandidates(rules, former).flatMap(({ guestRule, bodies }) => {
    const { key, identity } = guestRule;
    const lines = linesOf(guestRule, sets);
    const content = contentOf(lines.map(formatRule));
    const same = free.get(content);
    if (same === undefined) return lines.length === 0 ? [] : { key, identity, lines, bodies };
    free.delete(content);
    byKey.set(key, same);
    return [];
  });
  const unused = new Map([...free.values()].map(({ identity, chain }) => [identity, chain.name]));
  let { nextNumber } = before;
  let rewritesChains = false;
  for (const { key, identity, lines, bodies } of changed) {
    const reused = mayRewrite ? unused.get(identity) : undefined;
    if (reused === undefined && bodies < MIN_BODIES) continue;
    unused.delete(identity);
    rewritesChains ||= reused !== undefined;
    const name = reused ?? `rules_shared_${nextNumber++}`;
    byKey.set(key, { identity, chain: typedChain(name, lines) });
  }
  return { byKey, nextNumber, rewritesChains };
}

/**
 * Returns the same chains under the keys that their rules have next, and those that get other ports by
 * name. Returns undefined if two rules merge or one splits, or if one without a chain gets other ports.
 */
export function changeSharedRules(
  before: SharedRules,
  moves: RuleMoves,
  sets: MatchedSets,
): { readonly rules: SharedRules; readonly chains: ReadonlyMap<string, Chain> } | undefined {
  const [keys, formerKeys] = [new Map<string, string>(), new Map<string, string>()];
  const chains = new Map<string, Chain>();
  for (const [from, to] of moves) {
    if (keys.getOrInsert(from.key, to.key) !== to.key) return undefined;
    if (formerKeys.getOrInsert(to.key, from.key) !== from.key) return undefined;
    if (from.rule.shape === to.rule.shape) continue;
    const name = before.byKey.get(from.key)?.chain.name;
    if (name === undefined) return undefined;
    chains.set(name, typedChain(name, linesOf(to, sets)));
  }
  const byKey = new Map<string, SharedRule>();
  for (const [key, { identity, chain }] of before.byKey)
    byKey.set(keys.get(key) ?? key, { identity, chain: chains.get(chain.name) ?? chain });
  return { rules: { ...before, byKey, rewritesChains: chains.size > 0 }, chains };
}

function linesOf(guestRule: GuestRule, sets: MatchedSets): Rule[] {
  const { comment } = guestRule.rule;
  return ruleMatches(guestRule, sets).map((match) => ({
    terms: [...match, { kind: "counter" }, { kind: "accept" }],
    comment,
  }));
}

/** Returns each allow rule that enough bodies have, or of which a version was shared before. */
function findCandidates(rules: readonly GuestRule[], former: readonly SharedRule[]) {
  const counted = new Map<string, { readonly guestRule: GuestRule; bodies: number }>();
  for (const guestRule of rules) {
    if (guestRule.rule.action !== RuleAction.ALLOW) continue;
    const entry = counted.get(guestRule.key);
    if (entry === undefined) counted.set(guestRule.key, { guestRule, bodies: 1 });
    else entry.bodies += 1;
  }
  const wasShared = new Set(former.map(({ identity }) => identity));
  return [...counted.values()].filter(
    ({ guestRule, bodies }) => bodies >= MIN_BODIES || wasShared.has(guestRule.identity),
  );
}

function contentOf(lines: readonly string[]): string {
  return lines.join("\n");
}
