/** What follows for the guests' table from the host's network. */
import type { HostNetwork } from "@ringwall/host-network";
import type { GuestTable } from "../guest-backend.ts";
import { closedNetworks, type TableOptions } from "./compile-table.ts";

export type HostOptions = Pick<
  TableOptions,
  "uplinks" | "gatewayLinks" | "guestBridges" | "outerBridges" | "ipvs"
>;

export function hostOptions(table: GuestTable, network: HostNetwork): HostOptions {
  const { routes, bridges, ipvs } = network;
  const serving = routes.linksWithin(closedNetworks(table));
  return {
    uplinks: routes.trustedUplinks,
    gatewayLinks: routes.gatewayLinks,
    guestBridges: serving.filter((name) => bridges.has(name) && bridges.get(name) !== "uplink"),
    outerBridges: serving.filter((name) => bridges.get(name) === "shared"),
    ipvs,
  };
}

/** True if the other routing tables may matter: the routes have new interfaces, or miss a guest. */
export function needsSurvey(
  { bindings }: GuestTable,
  { routes, isSurveyed }: HostNetwork,
): boolean {
  const isUnrouted = (address: string): boolean => {
    const route = routes.lookUp(address);
    return route?.hasGateway !== false || routes.uplinks.includes(route.device);
  };
  return !isSurveyed || [...bindings.keys()].some(isUnrouted);
}
