import type { RouteAnswer } from "./explain.ts";
import type { Loadable } from "./workloads.ts";

/** A row of the list of services. */
export interface ServiceRow {
  readonly service: string;
  /** The number of workloads that serve it, and of those that are healthy. */
  readonly endpoints: number;
  readonly healthy: number;
  readonly callers: number;
  /** The routes that its callers take. An empty name is the implicit route. */
  readonly routes: readonly string[];
  /** The worst state of those routes. */
  readonly state: "healthy" | "fallback" | "panicking" | "refusing" | "empty";
}

export interface ServicesAnswer {
  /** Those with a problem come first, and then those with callers. */
  readonly rows: readonly ServiceRow[];
  /** The number of services that match the filter, including unlisted ones. */
  readonly total: number;
}

/** One workload as an endpoint. */
export interface EndpointRow {
  readonly workload: string;
  /** Set for an address of an EndpointSlice, which has no workload's page. */
  readonly isSlice?: true;
  readonly addresses: readonly string[];
  readonly ports: string;
  readonly tags: readonly string[];
  readonly weight: number;
  readonly health: string;
  /** Why it is not healthy; otherwise empty. */
  readonly reason: string;
}

/** A fraction from 0 to 1, and its text. */
export interface Share {
  readonly fraction: number;
  readonly percent: string;
}

/** A split of a route, or an endpoint of the implicit route. */
export interface ShareRow {
  readonly name: string;
  readonly declared: Share;
  /** Undefined if no connection is known. */
  readonly observed: Share | undefined;
  /** Zero while the flows are not known. */
  readonly connections: number;
}

/** The callers that take one route. */
export interface CallerGroup
  extends Pick<RouteAnswer, "selected" | "ports" | "notes" | "warnings" | "candidates"> {
  /** The first few. `candidates` and `ports` are those of the first. */
  readonly callers: readonly string[];
  readonly callerCount: number;
  /** The number of callers whose flows were read. */
  readonly sampled: number;
  readonly clusterIps: readonly string[];
  readonly shares: readonly ShareRow[];
  /** The port whose shares are declared in `shares`, if other ports differ. Otherwise empty. */
  readonly declaredPort: string;
}

export interface ServiceAnswer {
  readonly endpoints: readonly EndpointRow[];
  readonly endpointCount: number;
  /** The largest group comes first. */
  readonly groups: readonly CallerGroup[];
  readonly moreGroups: number;
  readonly flows: Loadable<true>;
}
