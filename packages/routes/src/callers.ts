/** How a workload appears to the sources of routes. */
import { sourceRank } from "./dataplane-matches.ts";
import { DEFAULT_MESH, type Inbound, type Route } from "./model.ts";
import { inboundTags, SERVICE_TAG, serviceOf, type Tags } from "./tags.ts";

/**
 * Returns one inbound for each service that a workload serves, and one with its labels alone. That one has
 * no service tag, so a source without a service matches it, and `service: "*"` does not.
 */
export function callerInbounds(
  labels: Tags,
  rows: readonly { readonly service: string; readonly metadata: Tags }[],
): Inbound[] {
  const { [SERVICE_TAG]: _, ...others } = labels;
  return [
    ...rows.map(({ service, metadata }) => ({ tags: inboundTags(service, labels, metadata) })),
    { tags: others },
  ];
}

/** Returns the routes with `clusterIP` that can match a workload. */
export function clusterRoutesOf<Own extends Route>(routes: readonly Own[]): Own[] {
  return routes.filter(({ clusterIP, mesh = DEFAULT_MESH }) => clusterIP && mesh === DEFAULT_MESH);
}

/**
 * Returns the outbounds that a pod gets from `clusterRoutesOf`. It may repeat some. A followed route adds
 * none, because an outbound has a name and a virtual address.
 */
export function clusterOutbounds(
  routes: readonly Pick<Route, "sources" | "destinations" | "followed">[],
  inbounds: readonly Inbound[],
): string[] {
  return routes
    .filter(({ sources, followed }) => !followed && sourceRank(sources, inbounds) !== undefined)
    .flatMap(({ destinations }) => destinations.flatMap((tags) => serviceOf(tags) ?? []));
}
