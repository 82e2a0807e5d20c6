import {
  type BodyManifest,
  fromHex,
  memoize,
  type OrderedRule,
  type OrderedRuleManifest,
  type OutboundRoute,
  type ResolvedRule,
  type RouteManifest,
  type RuleManifest,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { Canonical } from "./brand.ts";
import { digestOfSet } from "./digest.ts";
import { matchOf } from "./ordered-rule.ts";

const rules = new WeakMap<ResolvedRule, RuleManifest>();
const orderedRules = new WeakMap<OrderedRule, OrderedRuleManifest>();

/** Returns a policy's manifest. Do not modify it: policies that share a rule or route share its entry. */
export function manifestOf(policy: Canonical<WorkloadPolicy>): BodyManifest {
  return {
    $typeName: "ringwall.v1.BodyManifest",
    mode: policy.mode,
    rules: policy.inboundRules.map(describeRule),
    orderedRules: policy.orderedRules.map(describeOrderedRule),
    routes: policy.outboundRoutes.map(describeRoute),
  };
}

const describeRoute = memoize(
  (route: OutboundRoute): RouteManifest => ({
    ...route,
    $typeName: "ringwall.v1.RouteManifest",
    splits: route.splits.map((split) => ({
      ...split,
      $typeName: "ringwall.v1.SplitManifest",
      endpoints: fromHex(digestOfSet(split.endpoints, "endpoints")),
    })),
  }),
);

function describeRule(rule: ResolvedRule): RuleManifest {
  const known = rules.get(rule);
  if (known !== undefined) return known;
  const entry: RuleManifest = {
    $typeName: "ringwall.v1.RuleManifest",
    id: rule.ruleId,
    protocol: rule.protocol,
    ports: rule.ports,
    peers: fromHex(digestOfSet(rule.peerCidrs, "peers")),
  };
  rules.set(rule, entry);
  return entry;
}

function describeOrderedRule(rule: OrderedRule): OrderedRuleManifest {
  const known = orderedRules.get(rule);
  if (known !== undefined) return known;
  const entry: OrderedRuleManifest = {
    ...rule,
    $typeName: "ringwall.v1.OrderedRuleManifest",
    match: describeRule(matchOf(rule)),
  };
  orderedRules.set(rule, entry);
  return entry;
}
