import { compareBytes } from "@ringwall/byte-order";
import { type Tags, tagsText } from "./tags.ts";

/** The mesh of routes and dataplanes that do not specify one. */
export const DEFAULT_MESH = "default";

/** Limits a split of a followed route to one port of the called Service. */
export interface SplitPort {
  /** The port that callers dial, such as `tcp/80`. */
  readonly dialled: string;
  /** A port of the Service in the split's tags. The split's endpoints are those behind it. */
  readonly backend: number;
  /** The object that decides the dialled port, such as `TCPRoute pay/payments`. */
  readonly object: string;
  /** Why the reference to the backend is invalid. The split then has no endpoints. */
  readonly invalid?: string;
}

/** One part of a route: a weighted share of its calls, or a fallback. */
export interface Split {
  /** Relative weight, a uint32. A weight of 0 gets no traffic. A fallback has the weight 0. */
  readonly weight: number;
  readonly tags: Tags;
  /** If true, the split gets calls only while the splits before it have no healthy endpoint. */
  readonly fallback?: boolean;
  /** Set in every split of a followed route, and in no other. */
  readonly port?: SplitPort;
}

/** A traffic route. */
export interface Route {
  /** Defaults to `default`. */
  readonly mesh?: string;
  /** Defaults to the empty string. */
  readonly namespace?: string;
  readonly name: string;
  /** Selectors for callers. At least one must match an inbound of the dataplane. */
  readonly sources: readonly Tags[];
  /** Selectors for called services. At least one must match the outbound's service tag. */
  readonly destinations: readonly Tags[];
  readonly split: readonly Split[];
  /** If true, pods also take the route when they dial a destination's Kubernetes Service. */
  readonly clusterIP?: boolean;
  /** If true, calls are refused instead of going to endpoints that are failing or expired. */
  readonly refuseFailing?: boolean;
  /** If true, open connections to an endpoint are reset when the route stops using it. */
  readonly resetConnections?: boolean;
  /** If true, calls are refused while several endpoints would share them. */
  readonly singleEndpoint?: boolean;
  /**
   * Set for a route that is translated from a cluster's Gateway API routes. It also has `clusterIP`,
   * one destination, and a name with a colon, which no authored route has. It matches only pods, and loses
   * to every authored route that matches. Among followed routes the usual rank decides, so a source with
   * one namespace wins over a source with `*` for the namespace. Each dialled port shares its calls among
   * its own splits. The share of a split without endpoints is refused, as is a port whose weights are all 0.
   */
  readonly followed?: true;
}

/** One service that a dataplane serves. */
export interface Inbound {
  /** Listen address. Route selection does not use it. */
  readonly address?: string;
  readonly port?: number;
  readonly tags: Tags;
}

/** A workload as a caller and as a server. */
export interface Dataplane {
  /** Defaults to `default`. */
  readonly mesh?: string;
  readonly inbounds: readonly Inbound[];
  /** Services that the workload calls. Duplicates share one result. */
  readonly outbounds: readonly string[];
  /** True for a pod whose node routes its calls. Only then can a followed route match. */
  readonly isPod?: boolean;
}

/** Returns `<namespace>/<name>`, which identifies the route in rendered policies. */
export function routeName(route: Route): string {
  return `${route.namespace ?? ""}/${route.name}`;
}

/** Names a route for people. A followed route is named by the objects that decide its ports. */
export function routeTitle(route: Route): string {
  return routeObjects(route).join(", ") || routeName(route);
}

/** Returns the objects that a followed route is translated from. Empty for an authored route. */
export function routeObjects({ split }: Route): string[] {
  return [...new Set(split.flatMap(({ port }) => port?.object ?? []))];
}

/**
 * Tie-breaker for routes of equal rank: compares namespace, then name, in byte order. An unset
 * namespace sorts first. Routes that share both are compared by content, so that no result depends
 * on input order.
 */
export function compareRoutes(a: Route, b: Route): number {
  if (a === b) return 0;
  return (
    compareBytes(a.namespace ?? "", b.namespace ?? "") ||
    compareBytes(a.name, b.name) ||
    compareBytes(contentText(a), contentText(b))
  );
}

function contentText(route: Route): string {
  const texts = (tags: readonly Tags[]) => tags.map(tagsText).sort(compareBytes);
  const splits = route.split.map(({ weight, tags }) => `${weight} ${tagsText(tags)}`);
  return JSON.stringify([
    texts(route.sources),
    texts(route.destinations),
    splits.sort(compareBytes),
    route.split.flatMap(({ fallback, tags }) => (fallback ? tagsText(tags) : [])),
    [route.refuseFailing === true, route.resetConnections === true, route.singleEndpoint === true],
  ]);
}
