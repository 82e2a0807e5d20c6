import type { FleetSummary } from "@ringwall/client";

/** The part of `ringwall status` about routes. Each field is absent if there is nothing to report. */
export interface RouteStatus {
  /** The called services whose route has no endpoint that it may use for some caller. */
  readonly emptyRoutes?: readonly string[];
  /** Those whose route uses endpoints that are not healthy. */
  readonly panickingRoutes?: readonly string[];
  /** Those of `emptyRoutes` whose route refuses calls because endpoints are failing or expired, or have no share. */
  readonly refusingRoutes?: readonly string[];
  /** Those of `refusingRoutes` whose route expects one endpoint, and has several. */
  readonly contestedRoutes?: readonly string[];
  /** Those whose calls have moved to a fallback. */
  readonly fallbackRoutes?: readonly string[];
  /** Those whose Gateway API route refuses a share. */
  readonly refusedShares?: readonly string[];
  /** The Services in routes' splits whose hand-written EndpointSlices are not read. */
  readonly unknownSlices?: readonly string[];
  /** The called services whose route from the cluster is left to kube-proxy, because it is too large. */
  readonly oversizedRoutes?: readonly string[];
  /** The nodes whose pods lack the cluster's routes, because their agents do not support them. */
  readonly nodesWithoutRoutes?: readonly string[];
  /** Up to 100 of the workloads whose services or annotations have a problem, and how many there are. */
  readonly annotations?: {
    readonly count: number;
    readonly problems: readonly { readonly id: string; readonly message: string }[];
  };
}

export function routeStatus({ rendered }: FleetSummary): RouteStatus {
  const { empty = [], panicking = [], refusing = [], fallback = [] } = rendered?.routes ?? {};
  const {
    contested = [],
    oversized = [],
    oldNodes = [],
    refusedShares = [],
    unknownSlices = [],
  } = rendered?.routes ?? {};
  const count = rendered?.endpointProblemCount ?? 0;
  const problems = (rendered?.endpointProblems ?? [])
    .map(({ workload, message }) => ({ id: workload, message }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  return {
    ...(empty.length > 0 && { emptyRoutes: empty }),
    ...(panicking.length > 0 && { panickingRoutes: panicking }),
    ...(refusing.length > 0 && { refusingRoutes: refusing }),
    ...(contested.length > 0 && { contestedRoutes: contested }),
    ...(fallback.length > 0 && { fallbackRoutes: fallback }),
    ...(refusedShares.length > 0 && { refusedShares }),
    ...(unknownSlices.length > 0 && { unknownSlices }),
    ...(oversized.length > 0 && { oversizedRoutes: oversized }),
    ...(oldNodes.length > 0 && { nodesWithoutRoutes: oldNodes }),
    ...(count > 0 && { annotations: { count, problems } }),
  };
}
