import type { OutboundRoute } from "@ringwall/wire";
import { groupsOf } from "./routes.ts";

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

const FAMILIES = [
  { family: "ip", address: (route: OutboundRoute) => route.virtualAddressV4 },
  { family: "ip6", address: (route: OutboundRoute) => route.virtualAddressV6 },
] as const;

/**
 * Returns each split's effective share of a policy's outbound routes, matching the compiled rules:
 * a split gets no share of a family, protocol and service port for which it has no endpoint. Throws
 * AgentError `policy-not-expressible` for an invalid endpoint.
 */
export function routeShares(routes: readonly OutboundRoute[]): readonly RouteShare[] {
  return routes.flatMap((route) =>
    FAMILIES.flatMap(({ family, address }) => {
      const virtualAddress = address(route);
      return virtualAddress === "" ? [] : sharesOf(route, family, virtualAddress);
    }),
  );
}

function sharesOf(
  route: OutboundRoute,
  family: "ip" | "ip6",
  virtualAddress: string,
): readonly RouteShare[] {
  return groupsOf(route, family).flatMap(({ protocol, servicePort, splits }) => {
    const sum = splits.reduce((total, { weight }) => total + weight, 0);
    return splits.map(({ key, weight, targets }) => ({
      outbound: route.outbound,
      route: route.route,
      virtualAddress,
      servicePort: `${protocol}/${servicePort}`,
      split: key,
      share: weight / sum,
      endpoints: targets.map(({ address, port }) =>
        address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`,
      ),
    }));
  });
}
