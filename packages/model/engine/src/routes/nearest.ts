/** Follows a Kubernetes Service's `trafficDistribution` within one split. */

import { type ClusterServiceSpec, isHostedPod, type WorkloadSpec } from "@ringwall/policy";
import type { EndpointGroup, Place } from "./endpoint-groups.ts";

export type Preference = ClusterServiceSpec["prefers"];

export const NOWHERE: Place = {};

/** Returns a pod's node and that node's zone. Other workloads are nowhere. */
export function placeOf(spec: WorkloadSpec, zoneOf: (node: string) => string | undefined): Place {
  const node = spec.node ?? (isHostedPod(spec) ? spec.host : undefined);
  return node === undefined ? NOWHERE : { node, zone: zoneOf(node) };
}

/**
 * A split follows its own Service, or else the one that was dialled. A followed route prefers only the zone,
 * or a tenant could give the pods of every node their own policies, which all other routes would then update.
 */
export function preferenceOf(
  own: ClusterServiceSpec | undefined,
  dialled: ClusterServiceSpec | undefined,
  isFollowed: boolean,
): Preference {
  const prefers = own?.prefers ?? dialled?.prefers;
  return prefers && (isFollowed ? "zone" : prefers);
}

/** Returns the finest preference of some Services. Callers need be told apart only by that part of their place. */
export function finestPreference(services: Iterable<ClusterServiceSpec>): Preference {
  const used = new Set(Array.from(services, ({ prefers }) => prefers));
  return (["node", "zone"] as const).find((each) => used.has(each));
}

/** Returns the part of a caller's place that a preference depends on. */
export function preferredPlace(caller: Place, prefers: Preference): Place {
  if (prefers === undefined) return NOWHERE;
  return prefers === "node" ? caller : { zone: caller.zone };
}

/**
 * Keeps, for each port and family, the endpoints on the caller's node, or else those in its zone, or else
 * all. As in kube-proxy, a level counts only if every endpoint is ready and has a known place at that level.
 * See `topologyModeFromHints` in https://github.com/kubernetes/kubernetes/blob/master/pkg/proxy/topology.go.
 */
export function nearestGroups<Group extends EndpointGroup>(
  groups: readonly Group[],
  near: Place = NOWHERE,
): readonly Group[] {
  if (near.node === undefined && near.zone === undefined) return groups;
  const sockets = Map.groupBy(groups, ({ port, family }) => `${port}/ipv${family}`);
  return [...sockets.values()].flatMap((alike) => {
    for (const level of ["node", "zone"] as const) {
      const name = near[level];
      if (name === undefined || !isPlaced(alike, level)) continue;
      const found = alike.flatMap((group) => {
        const part = group.parts?.[level]?.get(name);
        return part === undefined ? [] : { ...group, ...part };
      });
      if (found.length > 0) return found;
    }
    return alike;
  });
}

/** False if a split cannot follow its preference, because the caller or an endpoint has no known place. */
export function isPreferenceKept(
  groups: readonly EndpointGroup[],
  near: Place,
  prefers: Preference,
): boolean {
  const ready = groups.filter(({ health }) => health === "healthy");
  if (prefers === undefined || ready.length === 0) return true;
  return near[prefers] !== undefined && isPlaced(ready, prefers);
}

function isPlaced(groups: readonly EndpointGroup[], level: keyof Place): boolean {
  return groups.every(({ health, parts }) => health === "healthy" && parts?.[level] !== undefined);
}
