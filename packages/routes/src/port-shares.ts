import { isIpv6 } from "@ringwall/addresses";
import { type Endpoint, type Family, parseDialledPort, parseEndpoint } from "./endpoint-text.ts";

/** A route as a policy holds it. */
export interface RenderedRoute {
  /** Empty if the route does not offer the family. */
  readonly virtualAddressV4: string;
  readonly virtualAddressV6: string;
  readonly splits: readonly {
    readonly key: string;
    readonly weight: number;
    readonly endpoints: readonly string[];
    /** Set in a split of a followed route, which applies only to this port of the ClusterIPs. */
    readonly port?: string | undefined;
  }[];
}

/** The ClusterIPs of a Kubernetes Service, and those of its ports that a route may take over. */
export interface ClusterTakeover {
  readonly addresses: readonly string[];
  /** Such as `tcp/80`. */
  readonly ports: readonly string[];
}

/** An endpoint with the fraction of a port's new connections that it gets through one split. */
export interface EndpointShare extends Endpoint {
  readonly share: number;
}

/** Where the new connections to one port of one virtual address go. */
export interface PortShares extends Pick<Endpoint, "family" | "protocol" | "servicePort"> {
  readonly virtualAddress: string;
  /**
   * The splits that get calls here, in the route's order. Their shares add up to 1. One without
   * endpoints belongs to a followed route, and its share is refused.
   */
  readonly splits: readonly {
    readonly key: string;
    readonly weight: number;
    readonly share: number;
    readonly endpoints: readonly EndpointShare[];
  }[];
}

/**
 * Computes each endpoint's share of a route's new connections, for each family and port, IPv4
 * first. A connection picks a split by weight, among those that have an endpoint for its family and
 * port, and then one of those endpoints uniformly. Throws RangeError for an invalid endpoint.
 */
export function portShares(route: RenderedRoute): PortShares[] {
  const addresses = { 4: route.virtualAddressV4, 6: route.virtualAddressV6 };
  const ports = new Map<string, { first: Endpoint; members: Map<Split, Endpoint[]> }>();
  for (const split of route.splits.filter(({ weight, port }) => weight > 0 && port === undefined)) {
    for (const endpoint of split.endpoints.map(parseEndpoint)) {
      if (addresses[endpoint.family] === "") continue;
      const key = `${endpoint.family} ${endpoint.protocol} ${endpoint.servicePort}`;
      const port = ports.get(key) ?? { first: endpoint, members: new Map<Split, Endpoint[]>() };
      const endpoints = port.members.get(split) ?? [];
      endpoints.push(endpoint);
      port.members.set(split, endpoints);
      ports.set(key, port);
    }
  }
  return [...ports.values()]
    .map(({ first: { family, protocol, servicePort }, members }) => ({
      family,
      protocol,
      servicePort,
      virtualAddress: addresses[family],
      splits: shareOut(members),
    }))
    .sort((a, b) => order(a) - order(b));
}

/**
 * Returns those of a route's ports that pods also reach at a ClusterIP, with that address as
 * `virtualAddress`. Calls to the Service's other ports and families stay with kube-proxy.
 */
export function clusterPortShares<Port extends Omit<PortShares, "splits">>(
  ports: readonly Port[],
  takeover: ClusterTakeover | undefined,
): Port[] {
  return (takeover?.addresses ?? []).flatMap((address) =>
    ports
      .filter(({ family }) => (family === 6) === isIpv6(address))
      .filter(({ protocol, servicePort }) => takeover?.ports.includes(`${protocol}/${servicePort}`))
      .map((port) => ({ ...port, virtualAddress: address })),
  );
}

/**
 * Computes the shares of a followed route at each ClusterIP and port that it decides. A split keeps its
 * share even if it has no endpoint in the address's family. Throws RangeError for an invalid endpoint or port.
 */
export function followedPortShares(
  { splits }: Pick<RenderedRoute, "splits">,
  takeover: ClusterTakeover | undefined,
): PortShares[] {
  return (takeover?.ports ?? []).flatMap((dialled) => {
    const members = splits
      .filter(({ weight, port }) => weight > 0 && port === dialled)
      .map((split) => [split, split.endpoints.map(parseEndpoint)] as const);
    if (members.length === 0) return [];
    const { protocol, servicePort } = parseDialledPort(dialled);
    return (takeover?.addresses ?? []).map((virtualAddress): PortShares => {
      const family = isIpv6(virtualAddress) ? 6 : 4;
      const fits = (each: Endpoint) =>
        each.family === family && each.protocol === protocol && each.servicePort === servicePort;
      const own = new Map(members.map(([split, endpoints]) => [split, endpoints.filter(fits)]));
      return { family, protocol, servicePort, virtualAddress, splits: shareOut(own) };
    });
  });
}

type Split = RenderedRoute["splits"][number];

function shareOut(members: ReadonlyMap<Split, readonly Endpoint[]>): PortShares["splits"] {
  const total = [...members.keys()].reduce((sum, { weight }) => sum + weight, 0);
  return Array.from(members, ([{ key, weight }, endpoints]) => {
    const share = weight / total;
    const each = share / endpoints.length;
    return { key, weight, share, endpoints: endpoints.map((one) => ({ ...one, share: each })) };
  });
}

function order(port: { family: Family; protocol: string; servicePort: number }): number {
  return (port.family * 2 + Number(port.protocol === "udp")) * 65_536 + port.servicePort;
}
