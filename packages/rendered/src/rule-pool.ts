import type { OrderedRule, OutboundRoute, ResolvedRule } from "@ringwall/wire";
import { canonicalOrderedRule, canonicalRoute, canonicalRule } from "./canonical.ts";
import { sameOrderedRuleHead, sameRoute, sameRuleHead } from "./equal.ts";
import { matchOf } from "./ordered-rule.ts";

/** A set such as "any address" outlives its rules, so its entries are dropped at this number. */
const MAX_RULES_PER_SET = 4096;

/** The limits of the routes that are remembered: their names, and the versions under one name. */
const MAX_ROUTE_NAMES = 16_384;
const MAX_ROUTE_VERSIONS = 4;

/** Interns rules and routes, so that bodies share their equal ones. It keeps no set of peers alive. */
export class RulePool {
  /** The latest rule for each set of peers and id. */
  readonly #rules = new WeakMap<readonly string[], Map<string, ResolvedRule>>();
  /** The latest ordered rule for each match. */
  readonly #orderedRules = new WeakMap<ResolvedRule, OrderedRule>();
  /** The latest routes for each outbound and name. */
  readonly #routes = new Map<string, readonly WeakRef<OutboundRoute>[]>();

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

  /** Returns the canonical form of a route. */
  internRoute(route: OutboundRoute): OutboundRoute {
    const name = `${route.outbound} ${route.route}`;
    const versions = this.#routes.get(name) ?? [];
    for (const version of versions) {
      const known = version.deref();
      if (known !== undefined && sameRoute(known, route)) return known;
    }
    const added = canonicalRoute(route);
    if (this.#routes.size >= MAX_ROUTE_NAMES) this.#routes.clear();
    this.#routes.set(name, [new WeakRef(added), ...versions].slice(0, MAX_ROUTE_VERSIONS));
    return added;
  }
}
