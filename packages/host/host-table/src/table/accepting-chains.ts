/** Copies of a policy's ordered rules that accept a packet or return, and never drop or count it. */
import { type Chain, regularChain } from "@ringwall/nftables";
import { tierName } from "@ringwall/rendered";
import { RuleAction } from "@ringwall/wire";
import { loadGuardRules } from "./load-guard.ts";
import type { PolicyRule } from "./policy-rules.ts";
import type { CompiledRule } from "./ruleset.ts";
import { formatChain, Sections } from "./sections.ts";

/** One copy of some rules. */
export interface AcceptingPath {
  /** The name of the first chain, and the prefix of the others. */
  readonly name: string;
  /** The rules, in evaluation order. */
  readonly rules: readonly CompiledRule[];
  /** Rules that leave the path before any policy rule. */
  readonly skips: readonly string[];
  /** The verdict if no rule decides. */
  readonly undecided: string;
  /** Returns alternative matches for a rule and one set of its peers. */
  matches(rule: PolicyRule, set: CompiledRule["sets"][number]): readonly string[];
  comment(rule: PolicyRule): string;
}

/**
 * Returns the chains of a path, each before the chains that refer to it. Each tier leads to the next
 * by `goto`, so that a deny rule's `return` leaves the whole path.
 */
export function acceptingChains(path: AcceptingPath): Chain[] {
  const { rules } = path;
  const chains: Chain[] = [];
  let next = path.undecided;
  for (const tier of [...new Set(rules.map(({ rule }) => rule.tier))].reverse()) {
    const name = `${path.name}_${tierName(tier)}`;
    const ofTier = rules.filter(({ rule }) => rule.tier === tier);
    chains.push(...tierChains(name, path, ofTier, next));
    next = `goto ${name}`;
  }
  const hasDenyOrPass = rules.some(({ rule }) => rule.action !== RuleAction.ALLOW);
  const guard = hasDenyOrPass ? loadGuardRules("return") : [];
  return [...chains, regularChain(path.name, [...path.skips, ...guard, `${next} comment "rules"`])];
}

function tierChains(
  name: string,
  path: AcceptingPath,
  rules: readonly CompiledRule[],
  next: string,
): readonly Chain[] {
  const sections = new Sections(name);
  const add = (text: string, comment: string) =>
    sections.add({ terms: [{ kind: "text", text }], comment });
  for (const { rule, number, sets } of rules) {
    if (rule.action === RuleAction.ALLOW) sections.begin(number);
    else sections.beginInHead();
    const leave = rule.action === RuleAction.PASS ? next : "return";
    const verdict = rule.action === RuleAction.ALLOW ? "accept" : leave;
    for (const match of sets.flatMap((set) => path.matches(rule, set)))
      add(`${match} ${verdict}`, path.comment(rule));
  }
  sections.beginInHead();
  add(next, "rules");
  return sections.chains.map(formatChain);
}
