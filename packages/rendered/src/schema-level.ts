import { type OutboundRoute, RuleTier } from "@ringwall/wire";
import type { PolicyInput } from "./canonical.ts";
import type { DecisionRule } from "./decide/decide.ts";

/**
 * The highest schema level of an agent that only installs what this library reads. One that also ends rules
 * by itself may state `DEADLINES_LEVEL`.
 */
export const SCHEMA_LEVEL = 7;

/** The schema level of a policy with a route that takes over a ClusterIP. */
export const CLUSTER_ROUTES_LEVEL = 4;

/** The schema level of a policy with a route that resets connections. */
export const RESET_ROUTES_LEVEL = 5;

/** The schema level of a policy with a split that is limited to one port. */
export const FOLLOWED_ROUTES_LEVEL = 6;

/** The schema level of a policy with rules of the receiver tier. */
export const RECEIVER_TIER_LEVEL = 7;

/** The schema level of a policy with a rule that expires. */
export const DEADLINES_LEVEL = 8;

/**
 * Returns the schema level that a reader of this policy needs: 8 with a rule that expires,
 * 7 with the receiver tier, 6 with a followed route, 5 with a route that resets connections, 4 with a route
 * for a ClusterIP, 3 with interfaces or domains, 2 with other ordered rules, else 1.
 */
export function schemaLevelOf(policy: PolicyInput | undefined): number {
  const ofRules = schemaLevelOfRules(policy?.orderedRules ?? []);
  if (ofRules === DEADLINES_LEVEL) return ofRules;
  if (policy?.orderedRules?.some(({ tier }) => tier === RuleTier.RECEIVER))
    return RECEIVER_TIER_LEVEL;
  const routes = policy?.outboundRoutes ?? [];
  if (routes.some(isFollowedRoute)) return FOLLOWED_ROUTES_LEVEL;
  if (routes.some(({ resetConnections }) => resetConnections)) return RESET_ROUTES_LEVEL;
  if (routes.some(({ clusterService }) => clusterService !== undefined))
    return CLUSTER_ROUTES_LEVEL;
  return ofRules;
}

/** True if a route has splits that are translated from a cluster's Gateway API routes. */
export function isFollowedRoute({ splits }: OutboundRoute): boolean {
  return splits.some(({ port }) => port !== undefined);
}

/** Like `schemaLevelOf`, for the ordered rules of a policy, a manifest or a compiled ruleset. */
export function schemaLevelOfRules(
  orderedRules: readonly Pick<DecisionRule, "interfaces" | "domains" | "expiresUnixS">[],
): number {
  if (orderedRules.length === 0) return 1;
  if (orderedRules.some((rule) => rule.expiresUnixS)) return DEADLINES_LEVEL;
  return orderedRules.some((rule) => rule.interfaces?.length || rule.domains?.length) ? 3 : 2;
}

/** False if the policy only allows inbound TCP, UDP and ICMP, so that its rules have no order. */
export function hasOrderedRules(policy: PolicyInput | undefined): boolean {
  return (policy?.orderedRules?.length ?? 0) > 0;
}
