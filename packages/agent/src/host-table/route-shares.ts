import { parseIp } from "@ringwall/addresses";
import { inexpressible } from "@ringwall/nftables";
import { clusterPortShares, type PortShares, portShares, socketText } from "@ringwall/routes";
import type { OutboundRoute } from "@ringwall/wire";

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
  /** Endpoints as `address:port`. Connections are spread evenly over them. */
  readonly endpoints: readonly string[];
}

/** Like `portShares`, but throws AgentError `policy-not-expressible` for an invalid endpoint. */
export function portsOf(route: OutboundRoute): PortShares[] {
  try {
    return portShares(route);
  } catch (thrown) {
    if (!(thrown instanceof RangeError)) throw thrown;
    throw inexpressible(`outbound "${route.outbound}": ${thrown.message}`);
  }
}

/** Like `clusterPortShares`, but throws AgentError `policy-not-expressible` for an invalid ClusterIP. */
export function clusterPortsOf(route: OutboundRoute, ports: readonly PortShares[]): PortShares[] {
  const invalid = route.clusterService?.addresses.find((text) => parseIp(text) === undefined);
  if (invalid === undefined) return clusterPortShares(ports, route.clusterService);
  throw inexpressible(
    `ClusterIP "${invalid}" of outbound "${route.outbound}" is not an IP address`,
  );
}

/** Lists each split's share of a policy's outbound routes. Throws like `portsOf`. */
export function routeShares(routes: readonly OutboundRoute[]): readonly RouteShare[] {
  return routes.flatMap((route) =>
    portsOf(route).flatMap(({ virtualAddress, protocol, servicePort, splits }) =>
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
