import { groupBy } from "@ringwall/basics";
import { type FleetSummary, formatIdList } from "@ringwall/client";
import type { Paint } from "./paint.ts";

const MAX_MESSAGES = 5;

/** The part of `ringwall status` about routes. Each field is absent if there is nothing to report. */
export interface RouteStatus {
  /** The called services whose route has no endpoint that it may use for some caller. */
  readonly emptyRoutes?: readonly string[];
  /** Those whose route uses endpoints that are not healthy. */
  readonly panickingRoutes?: readonly string[];
  /** Those of `emptyRoutes` whose route refuses calls because endpoints are failing or expired, or have no share. */
  readonly refusingRoutes?: readonly string[];
  /** Those whose calls have moved to a fallback. */
  readonly fallbackRoutes?: readonly string[];
  /** Those whose TCPRoute or UDPRoute refuses a share. */
  readonly refusedShares?: readonly string[];
  /** The Services in routes' splits whose hand-written EndpointSlices are not read. */
  readonly unknownSlices?: readonly string[];
  /** The called services whose route from the cluster is left to kube-proxy, because it is too large. */
  readonly oversizedRoutes?: readonly string[];
  /** The nodes whose pods lack the cluster's routes, because their agents are too old. */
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
    ...(fallback.length > 0 && { fallbackRoutes: fallback }),
    ...(refusedShares.length > 0 && { refusedShares }),
    ...(unknownSlices.length > 0 && { unknownSlices }),
    ...(oversized.length > 0 && { oversizedRoutes: oversized }),
    ...(oldNodes.length > 0 && { nodesWithoutRoutes: oldNodes }),
    ...(count > 0 && { annotations: { count, problems } }),
  };
}

/** Returns a title and a text for each problem. */
export function routeStatusLines(
  {
    emptyRoutes,
    panickingRoutes,
    refusingRoutes,
    fallbackRoutes,
    refusedShares,
    unknownSlices,
    oversizedRoutes,
    nodesWithoutRoutes,
    annotations,
  }: RouteStatus,
  paint: Paint,
): (readonly [title: string, text: string])[] {
  const groups = [...groupBy(annotations?.problems ?? [], ({ message }) => message)];
  const shown = groups.slice(0, MAX_MESSAGES);
  const more = (annotations?.count ?? 0) - shown.flatMap(([, group]) => group).length;
  const unserved = emptyRoutes?.filter((service) => !refusingRoutes?.includes(service)) ?? [];
  const routes = [
    unserved.length > 0 && paint.red(`no endpoint: ${formatIdList(unserved)}`),
    refusingRoutes &&
      paint.red(`no healthy endpoint, calls refused: ${formatIdList(refusingRoutes)}`),
    panickingRoutes && paint.yellow(`too few healthy endpoints: ${formatIdList(panickingRoutes)}`),
    fallbackRoutes && paint.yellow(`on a fallback: ${formatIdList(fallbackRoutes)}`),
    refusedShares && paint.yellow(`a share is refused: ${formatIdList(refusedShares)}`),
    unknownSlices && paint.yellow(`EndpointSlices not read: ${formatIdList(unknownSlices)}`),
    oversizedRoutes &&
      paint.yellow(`too large, left to kube-proxy: ${formatIdList(oversizedRoutes)}`),
    nodesWithoutRoutes &&
      paint.yellow(`agent too old for the cluster's routes: ${formatIdList(nodesWithoutRoutes)}`),
  ];
  const problems = [
    ...shown.map(([message, group]) => `${formatIdList(group.map(({ id }) => id))}: ${message}`),
    ...(more > 0 ? [`and ${more} more: see \`ringwall get endpoints\``] : []),
  ];
  return [
    ...routes.flatMap((text) => (text ? [["routes", text] as const] : [])),
    ...problems.map((text) => ["annotations", paint.yellow(text)] as const),
  ];
}
