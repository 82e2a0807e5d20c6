import { compareBytes } from "@ringwall/byte-order";
import { type Tags, tagsText } from "./tags.ts";

/** The mesh of routes and dataplanes that do not specify one. */
export const DEFAULT_MESH = "default";

/** One part of a route: a weighted share of its calls, or a fallback. */
export interface Split {
  /** Relative weight, a uint32. A weight of 0 gets no traffic. A fallback has the weight 0. */
  readonly weight: number;
  readonly tags: Tags;
  /** If true, the split gets calls only while the splits before it have no healthy endpoint. */
  readonly fallback?: boolean;
}

/** An authored traffic route. */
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
}

/** Returns `<namespace>/<name>`, which identifies the route in rendered policies. */
export function routeName(route: Route): string {
  return `${route.namespace ?? ""}/${route.name}`;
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
    [route.refuseFailing === true, route.resetConnections === true],
  ]);
}
