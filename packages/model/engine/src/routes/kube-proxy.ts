/** Decides which calls a route with `clusterIP` leaves to kube-proxy, and which it must keep from it. */

import { type ClusterServiceSpec, clusterTakeover, type Health } from "@ringwall/policy";
import type { ClusterTakeover } from "@ringwall/routes";
import type { EndpointGroup } from "./endpoint-groups.ts";
import type { CandidateSplit, RoutePlan } from "./plan-route.ts";

/** What a TrafficRoute does at a Service's ClusterIPs. */
export interface ClusterPlan {
  readonly takeover: ClusterTakeover | undefined;
  /** The ports whose calls are refused, because kube-proxy would give them to endpoints with no share. */
  readonly refusedPorts: readonly string[];
}

const BROKEN: readonly Health[] = ["failing", "expired"];

/**
 * True if a split would lose its share of a port only because its EndpointSlices are unknown. kube-proxy
 * knows them, so it keeps the port.
 */
export function mayHaveUnknownEndpoints(split: CandidateSplit, dialled: string): boolean {
  const { hasUnknownSlices, level, port, groups } = split;
  if (!hasUnknownSlices || level !== undefined) return false;
  if (port !== undefined && (port.dialled !== dialled || port.invalid !== undefined)) return false;
  return groups.every((group) => group.port !== dialled || BROKEN.includes(group.health));
}

/**
 * `selected` returns all endpoints of the dialled Service. It is undefined for a caller whose agent cannot
 * refuse calls to a ClusterIP.
 */
export function planClusterIps(
  splits: readonly CandidateSplit[],
  { state, ambiguousPorts }: Pick<RoutePlan<unknown>, "state" | "ambiguousPorts">,
  service: ClusterServiceSpec | undefined,
  selected: (() => readonly EndpointGroup[]) | undefined,
): ClusterPlan {
  const unknown = (service?.ports ?? []).filter((port) =>
    splits.some((split) => mayHaveUnknownEndpoints(split, port)),
  );
  const takeover = clusterTakeover(service, [...ambiguousPorts, ...unknown]);
  const isEmpty = state === "empty" && splits.every((split) => !split.hasUnknownSlices);
  // The route would use any of these that has a share.
  const others = isEmpty ? (selected?.() ?? []).filter(isReady) : [];
  const refusedPorts = (takeover?.ports ?? []).filter((port) =>
    others.some((group) => group.port === port),
  );
  return { takeover, refusedPorts };
}

function isReady({ health }: EndpointGroup): boolean {
  return health === "healthy" || health === "terminating";
}
