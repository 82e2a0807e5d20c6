/**
 * A cluster's routes for all pods are in the policy of each node, and a pod's policy only names them.
 * Both are encoded as ordinary routes. See ADR 50.
 *
 *     in the node's policy    outbound "node:NAMESPACE/SERVICE", with the ClusterIPs and their splits
 *     in a pod's policy       route "node:NAMESPACE/NAME", without them
 */
import { memoize, type OutboundRoute, type WorkloadPolicy } from "@ringwall/wire";
import type { Canonical } from "./brand.ts";
import { canonical, canonicalRoute } from "./canonical.ts";

/** No namespace contains a colon. */
export const NODE_ROUTE_PREFIX = "node:";

/** Returns a policy's routes for the workload's own calls. */
export const ownRoutes: (policy: WorkloadPolicy) => readonly OutboundRoute[] = memoize(
  ({ outboundRoutes }: WorkloadPolicy) =>
    outboundRoutes.some(isForPods)
      ? outboundRoutes.filter((route) => !isForPods(route))
      : outboundRoutes,
);

/** Returns the routes that a node's policy holds for its pods, by their names. */
export function nodeRoutes(policy: WorkloadPolicy | undefined): Map<string, OutboundRoute> {
  return new Map(policy?.outboundRoutes.filter(isForPods).map((route) => [route.route, route]));
}

/** Returns the name of the node's route that a pod's route stands for, if it does. */
export function namedNodeRoute({ route }: OutboundRoute): string | undefined {
  return route.startsWith(NODE_ROUTE_PREFIX) ? route.slice(NODE_ROUTE_PREFIX.length) : undefined;
}

/**
 * Returns a pod's policy as it would be if it had the routes itself. One that `routes` lacks stays a
 * name, which takes over no call.
 */
export function withNodeRoutes(
  policy: WorkloadPolicy,
  routes: ReadonlyMap<string, OutboundRoute>,
): Canonical<WorkloadPolicy> {
  const outboundRoutes = policy.outboundRoutes.map((own) => {
    const name = namedNodeRoute(own);
    const found = name === undefined ? undefined : routes.get(name);
    return found === undefined ? own : join(found)(own);
  });
  return canonical({ ...policy, outboundRoutes });
}

/** The pod's own splits are those of the service's virtual address. */
const join = memoize(({ route, splits, clusterService }: OutboundRoute) =>
  memoize((own: OutboundRoute) =>
    canonicalRoute({
      ...own,
      route,
      clusterService,
      splits: [...own.splits, ...splits.filter(({ port }) => port !== undefined)],
    }),
  ),
);

function isForPods({ outbound }: OutboundRoute): boolean {
  return outbound.startsWith(NODE_ROUTE_PREFIX);
}
