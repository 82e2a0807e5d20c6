/** What `RouteModel` says about a route. */
import type { RouteState } from "@ringwall/engine";
import type { ClusterServiceSpec, EndpointState, UnknownSlices } from "@ringwall/policy";
import type { Family, LevelledSplit, PortShares, Route } from "@ringwall/routes";

/** An endpoint, with the fraction of one port's new connections that it gets. */
export interface RoutedEndpoint {
  /** A workload's id, or `slice/NAME`. */
  readonly workload: string;
  /** The name of the hand-written EndpointSlice that has the address, if it is no workload's. */
  readonly slice?: string;
  readonly address: string;
  readonly port: number;
  readonly share: number;
  /** Present if `address` and `port` are those of the workload's host, and lead to this socket. */
  readonly container?: { readonly address: string; readonly port: number };
}

/** Where the new connections to one port of one virtual address go. */
export interface RoutedPort extends Omit<PortShares, "splits"> {
  /** The share of each of the route's splits. */
  readonly shares: readonly number[];
  /** The positions of the splits whose shares a followed route refuses here. Absent if there are none. */
  readonly refusedSplits?: readonly number[];
  readonly endpoints: readonly RoutedEndpoint[];
  /**
   * True if some split does not serve the port, but a port that every split serves leads to all its
   * endpoints. An example is one version's own port behind a mapped one. Callers hardly dial it.
   */
  readonly isSecondary: boolean;
}

/** An address that matches a route, but to which the route sends no calls. */
export interface ExcludedEndpoint {
  readonly workload: string;
  readonly address: string;
  readonly reason: EndpointState;
}

/** A split, and the endpoints that the route uses for it. */
export interface RoutedSplit extends LevelledSplit {
  /** The number of their workloads. */
  readonly endpoints: number;
  readonly families: readonly Family[];
  /** The number of workloads with its tags that the route uses or may come to use. */
  readonly candidates: number;
  /** In a route that fails over: the ports of those workloads, such as `tcp/80`. Otherwise empty. */
  readonly candidatePorts: readonly string[];
  /** For a fallback: the ports of the splits before it that it could not take over. */
  readonly missingPorts: readonly string[];
}

/** What a route with `clusterIP` does for pods. */
export interface ClusterRouting {
  /** Undefined if the cluster has no such Service. */
  readonly service: ClusterServiceSpec | undefined;
  /** The ports that it takes over, at their ClusterIPs. All others stay with kube-proxy. */
  readonly ports: readonly RoutedPort[];
  /** The ports that a TrafficRoute without endpoints refuses, instead of leaving them to kube-proxy. */
  readonly refusedPorts: readonly string[];
  /** The Service's ready pods and slices that are in no split with a share. */
  readonly unshared: readonly string[];
  /** True if some split follows `trafficDistribution`. */
  readonly prefersNear: boolean;
  /** The Services whose topology hints the route does not follow. */
  readonly hinted: readonly string[];
  /** The splits' Services for which it cannot follow `trafficDistribution`. */
  readonly unplaced: readonly string[];
  /** The splits' Services that prefer the caller's node, for which a followed route prefers only its zone. */
  readonly zoneOnly: readonly string[];
  /** True if pods serve it, to which kube-proxy would send calls. */
  readonly hasPods: boolean;
  /** For a followed route, the number of its rendered splits and endpoints. Otherwise 0. */
  readonly size: number;
  /** Why the callers' policies lack a followed route, which then has no ports. */
  readonly withheld: "old-agent" | "too-large" | undefined;
}

/** A route as the renderer renders it. All callers that take the same route share one object. */
export interface ResolvedRoute {
  readonly service: string;
  /** Undefined for the implicit route. */
  readonly route: Route | undefined;
  readonly state: RouteState;
  /** The families that the route offers. */
  readonly families: readonly Family[];
  /** True if no family reaches every split. */
  readonly isMixed: boolean;
  /** The weighted splits, and then the fallbacks in their order. */
  readonly splits: readonly RoutedSplit[];
  /** At the virtual addresses, or for a followed route, at the ClusterIPs. */
  readonly ports: readonly RoutedPort[];
  /** True if the route has a fallback or `refuseFailing`. */
  readonly failsOver: boolean;
  /** In such a route, the endpoints that get no calls now, but may after a failover. Their shares are 0. */
  readonly standby: readonly RoutedPort[];
  /** The ports that refuse some or all calls, and those whose calls have moved to a fallback. */
  readonly refusedPorts: readonly string[];
  readonly fallbackPorts: readonly string[];
  /** The workloads for which `singleEndpoint` refuses calls, because they are several. */
  readonly rivals: readonly string[];
  readonly excluded: readonly ExcludedEndpoint[];
  /** The splits' Services that may have hand-written endpoints which the route lacks. */
  readonly unknownSlices: readonly { readonly service: string; readonly reason: UnknownSlices }[];
  /** Set if the callers are pods, and the route has `clusterIP`. */
  readonly cluster?: ClusterRouting;
}
