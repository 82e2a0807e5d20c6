import { parseIp } from "@ringwall/addresses";
import { inexpressible } from "@ringwall/nftables";
import { isFollowedRoute } from "@ringwall/rendered";
import {
  clusterPortShares,
  followedPortShares,
  type PortShares,
  portShares,
  socketText,
} from "@ringwall/routes";
import { memoize, type OutboundRoute } from "@ringwall/wire";

/** Where a share of the new connections to an outbound service goes. */
export interface RouteShare {
  readonly outbound: string;
  /** The traffic route that was selected. Empty for the implicit route. */
  readonly route: string;
  /** Address that callers use. */
  readonly virtualAddress: string;
  /** Such as `tcp/5432`. */
  readonly servicePort: string;
  readonly split: string;
  /** Share of the new connections, 0 to 1. */
  readonly share: number;
  /** Endpoints as `address:port`. Connections are spread evenly over them. Empty if the share is refused. */
  readonly endpoints: readonly string[];
}

/** Like `portShares`, but throws AgentError `policy-not-expressible` for an invalid endpoint. */
export function portsOf(route: OutboundRoute): PortShares[] {
  return readShares(route, portShares);
}

function readShares(route: OutboundRoute, read: typeof portShares): PortShares[] {
  try {
    return read(route);
  } catch (thrown) {
    if (!(thrown instanceof RangeError)) throw thrown;
    throw inexpressible(`outbound "${route.outbound}": ${thrown.message}`);
  }
}

const followedPortsOf = memoize((route: OutboundRoute) =>
  readShares(route, () => followedPortShares(route, route.clusterService)),
);

/**
 * Returns the ports of ClusterIPs that a route takes over: those of its followed splits, or else some of
 * `ports`. Throws AgentError `policy-not-expressible`.
 */
export function clusterPortsOf(route: OutboundRoute, ports: readonly PortShares[]): PortShares[] {
  const invalid = route.clusterService?.addresses.find((text) => parseIp(text) === undefined);
  if (invalid !== undefined) {
    throw inexpressible(
      `ClusterIP "${invalid}" of outbound "${route.outbound}" is not an IP address`,
    );
  }
  return isFollowedRoute(route)
    ? followedPortsOf(route)
    : clusterPortShares(ports, route.clusterService);
}

/** Lists each split's share of a policy's outbound routes. Throws like `portsOf`. */
export function routeShares(routes: readonly OutboundRoute[]): readonly RouteShare[] {
  return routes.flatMap((route) =>
    [...portsOf(route), ...followedPortsOf(route)].flatMap(
      ({ virtualAddress, protocol, servicePort, splits }) =>
        splits.map(({ key, share, endpoints }) => ({
          outbound: route.outbound,
          route: route.route,
          virtualAddress,
          servicePort: `${protocol}/${servicePort}`,
          split: key,
          share,
          endpoints: endpoints.map(socketText),
        })),
    ),
  );
}
