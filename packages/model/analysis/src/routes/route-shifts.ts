/** Compares the shares of two routes to one service. */

import { SERVICE_TAG, type Tags } from "@ringwall/routes";
import type { ResolvedRoute, RoutedPort } from "./resolved-route.ts";
import { portText } from "./route-texts.ts";

/** The fraction of a caller's connections that goes to the endpoints with certain tags. */
export interface RouteShare {
  /** The `service` tag is included if it differs from the service that was called, and for a backend of a followed route. */
  readonly tags: Tags;
  /** From 0 to 1; 0 if no endpoint has the tags, whatever the weight is. */
  readonly share: number;
  /** Present for a fallback, whose share is also 0 while it is not needed. */
  readonly fallback?: true;
  /** In a followed route: the backend's port, if it differs from the dialled one. */
  readonly backendPort?: number;
  /** Present if a followed route refuses this share, which is then not 0. */
  readonly refused?: true;
}

/** A change of the shares on some ports. */
export interface Shift {
  /** The ports that it concerns, such as `tcp/80`. Absent if it concerns all of them. */
  readonly ports?: readonly string[];
  readonly before: readonly RouteShare[];
  readonly after: readonly RouteShare[];
}

/** What kube-proxy does with a port that no route takes over. */
const KUBE_PROXY: readonly RouteShare[] = [{ tags: {}, share: 1 }];

/**
 * Compares the splits' shares on each port. Ports with the same change are listed together. If either
 * route is a followed one, only the ports of the ClusterIPs count.
 */
export function shiftsOf(was: ResolvedRoute, now: ResolvedRoute): Shift[] {
  const isFollowed = [was, now].some(({ route }) => route?.followed);
  const portsOf = ({ ports, cluster }: ResolvedRoute) =>
    isFollowed ? (cluster?.ports ?? []) : ports;
  const byFamily = was.isMixed || now.isMixed;
  const nameOf = (port: RoutedPort) =>
    `${portText(port)}${byFamily ? ` over IPv${port.family}` : ""}`;
  const sharesOn = (route: ResolvedRoute, name: string) => {
    const port = portsOf(route).find((each) => nameOf(each) === name);
    return isFollowed && port === undefined ? KUBE_PROXY : sharesOf(route, port);
  };
  const all = [was, now].flatMap(portsOf);
  const secondary = new Set(all.filter(({ isSecondary }) => isSecondary).map(nameOf));
  const names = [...new Set(all.map(nameOf))].filter((name) => !secondary.has(name));
  const each = (names.length === 0 ? [""] : names).map((name) => ({
    name,
    shift: { before: sharesOn(was, name), after: sharesOn(now, name) },
  }));
  const groups = [...Map.groupBy(each, ({ shift }) => JSON.stringify(shift)).values()];
  return groups.flatMap((same) => {
    const shift = same[0]?.shift;
    if (!shift || JSON.stringify(shift.before) === JSON.stringify(shift.after)) return [];
    const ports = same.map(({ name }) => name);
    return groups.length === 1 && !isFollowed ? shift : { ports, ...shift };
  });
}

function sharesOf({ service, splits }: ResolvedRoute, port: RoutedPort | undefined): RouteShare[] {
  return splits.flatMap(({ tags, level, port: limit }, at): RouteShare | [] => {
    const share = port?.shares[at] ?? 0;
    if (limit === undefined) {
      const { [SERVICE_TAG]: own, ...rest } = tags;
      return {
        tags: own === service ? rest : tags,
        share,
        ...(level !== undefined && { fallback: true }),
      };
    }
    if (port === undefined || limit.dialled !== portText(port)) return [];
    const hasOwnPort = SERVICE_TAG in tags && limit.backend !== port.servicePort;
    return {
      tags,
      share,
      ...(hasOwnPort && { backendPort: limit.backend }),
      ...(port.refusedSplits?.includes(at) && { refused: true }),
    };
  });
}
