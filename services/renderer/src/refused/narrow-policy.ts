import {
  hasOrderedRules,
  isFollowedRoute,
  marshal,
  namedNodeRoute,
  rulesInOrder,
  withMarkers,
  withRules,
} from "@ringwall/rendered";
import { type OutboundRoute, RuleDirection, type WorkloadPolicy } from "@ringwall/wire";
import { addDenials, SizeBudget } from "./add-denials.ts";
import { MemberSets } from "./member-sets.ts";
import { narrowRules } from "./narrow-rules.ts";

const DIRECTIONS = [RuleDirection.INBOUND, RuleDirection.OUTBOUND];

/**
 * Removes from `last` whatever `wanted` does not allow: rules, ports, peers and route endpoints.
 * Then adds the denials of `wanted` that fit within the limits. The mode stays, and the result allows
 * no connection that `last` denies. The container projects are those of `wanted`, because a host
 * would open the containers of a project that it lacks. So are the expired peers.
 */
export function narrowPolicy(last: WorkloadPolicy, wanted: WorkloadPolicy): WorkloadPolicy {
  const members = new MemberSets();
  const wantedRules = DIRECTIONS.map((direction) => rulesInOrder(wanted, direction));
  const rules = DIRECTIONS.flatMap((direction, at) =>
    narrowRules(rulesInOrder(last, direction), wantedRules[at] ?? [], members),
  );
  const routed = { ...last, outboundRoutes: narrowRoutes(last, wanted, members) };
  const narrowed = withMarkers(withRules(routed, rules), wanted);
  if (!hasOrderedRules(wanted)) return narrowed;
  const budget = new SizeBudget(rules, marshal(narrowed).length);
  const denying = withRules(routed, addDenials(rules, wantedRules.flat(), budget));
  return withMarkers(denying, wanted);
}

/**
 * Leaves the ClusterIPs of routes to kube-proxy. A policy that is only narrowed gets no new endpoints, so
 * with such a route, its pod would end the lease of its whole node.
 */
export function withoutClusterIps(routes: readonly OutboundRoute[]): OutboundRoute[] {
  return routes.flatMap((route) => {
    if (!isFollowedRoute(route) && namedNodeRoute(route) === undefined)
      return { ...route, clusterService: undefined };
    const splits = route.splits.filter(({ port }) => port === undefined);
    return splits.length === 0 ? [] : { ...route, route: "", splits, clusterService: undefined };
  });
}

function narrowRoutes(
  last: WorkloadPolicy,
  wanted: WorkloadPolicy,
  members: MemberSets,
): WorkloadPolicy["outboundRoutes"] {
  const routes = new Map(wanted.outboundRoutes.map((route) => [route.outbound, route]));
  return withoutClusterIps(last.outboundRoutes).flatMap((route) => {
    const allowed = routes.get(route.outbound)?.splits.map(({ endpoints }) => endpoints);
    if (allowed === undefined) return [];
    const splits = route.splits.map((split) => ({
      ...split,
      endpoints: [...members.retain(split.endpoints, allowed)],
    }));
    return [{ ...route, splits }];
  });
}
