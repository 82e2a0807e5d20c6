import type { OrderedRule, ResolvedRule } from "@ringwall/wire";
import { canonicalOrderedRule, canonicalRule } from "./canonical.ts";
import { sameOrderedRuleHead, sameRuleHead } from "./equal.ts";
import { matchOf } from "./ordered-rule.ts";

/** A set such as "any address" outlives its rules, so its entries are dropped at this number. */
const MAX_RULES_PER_SET = 4096;

/** Interns rules, so that bodies share their equal ones. It keeps no set of peers alive. */
export class RulePool {
  /** The latest rule for each set of peers and id. */
  readonly #rules = new WeakMap<readonly string[], Map<string, ResolvedRule>>();
  /** The latest ordered rule for each match. */
  readonly #orderedRules = new WeakMap<ResolvedRule, OrderedRule>();

  /** Returns the canonical form of a rule. */
  intern(rule: ResolvedRule): ResolvedRule {
    const byId = this.#rules.get(rule.peerCidrs) ?? new Map<string, ResolvedRule>();
    const known = byId.get(rule.ruleId);
    if (known !== undefined && sameRuleHead(known, rule)) return known;
    const added = canonicalRule(rule);
    if (byId.size >= MAX_RULES_PER_SET) byId.clear();
    this.#rules.set(rule.peerCidrs, byId.set(rule.ruleId, added));
    return added;
  }

  /** Returns the canonical form of an ordered rule whose match is interned. */
  internOrdered(rule: OrderedRule): OrderedRule {
    const known = this.#orderedRules.get(matchOf(rule));
    if (known !== undefined && sameOrderedRuleHead(known, rule)) return known;
    const added = canonicalOrderedRule(rule);
    this.#orderedRules.set(matchOf(rule), added);
    return added;
  }
}
