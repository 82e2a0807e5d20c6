/** Gives an allow rule that many bodies have a chain of its own, so that it is written only once. */

import { type Chain, formatRule, type Rule, typedChain } from "@ringwall/nftables";
import { RuleAction } from "@ringwall/wire";
import type { GuestRule, RuleChange } from "./body-rules.ts";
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
    const { key, identity, rule } = guestRule;
    const lines = ruleMatches(guestRule, sets).map(
      (match): Rule => ({
        terms: [...match, { kind: "counter" }, { kind: "accept" }],
        comment: rule.comment,
      }),
    );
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

/** Returns the same chains under the keys that their rules have after sets changed in place. */
export function rekeySharedRules(before: SharedRules, changes: readonly RuleChange[]): SharedRules {
  const keys = new Map(changes.map(({ from, to }) => [from.key, to.key]));
  const byKey = new Map([...before.byKey].map(([key, shared]) => [keys.get(key) ?? key, shared]));
  return { ...before, byKey, rewritesChains: false };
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
