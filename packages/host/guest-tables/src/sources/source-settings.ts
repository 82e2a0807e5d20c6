/** Gathers what the source checks of the guests' table need to know about the host and the fleet. */
import { containsCidr } from "@ringwall/addresses";
import type { HostSurvey, OpenTunnel, RouteTable, SideRoute } from "@ringwall/host-network";
import { peerSet } from "@ringwall/rendered";
import type { GuestTable } from "../guest-backend.ts";
import { matchesAnySource } from "./any-source.ts";
import type { FleetAddresses } from "./fleet-addresses.ts";

export interface SourceSettings {
  /** The patterns of `--any-source`. */
  readonly anySource: readonly string[];
  /** The interfaces of the guests that those patterns name, by address. */
  readonly anySourceLinks: ReadonlyMap<string, string>;
  readonly sideRoutes: readonly SideRoute[];
  readonly tunnels: readonly OpenTunnel[];
  /** The other ends of the tunnels, as canonical CIDRs. */
  readonly nodes: readonly string[];
}

export const NO_SOURCE_SETTINGS: SourceSettings = {
  anySource: [],
  anySourceLinks: new Map(),
  sideRoutes: [],
  tunnels: [],
  nodes: [],
};

interface SettingsInputs {
  readonly survey: HostSurvey;
  readonly routes: RouteTable;
  readonly fleet: FleetAddresses;
  readonly anySource: readonly string[];
}

export function sourceSettings(
  { bindings }: GuestTable,
  { survey, routes, fleet, anySource }: SettingsInputs,
): SourceSettings {
  const anySourceLinks = new Map<string, string>();
  const guestLinks = new Map<string, string>();
  for (const [address, { workload }] of bindings) {
    const route = routes.lookUp(address);
    if (route?.hasGateway !== false || routes.uplinks.includes(route.device)) continue;
    guestLinks.set(address, route.device);
    if (matchesAnySource(anySource, workload)) anySourceLinks.set(address, route.device);
  }
  // No route may let a guest send from the address of another, or from any address.
  const isSafe = ({ device, prefix }: SideRoute) =>
    ![...guestLinks].some(([address, link]) =>
      prefix === undefined ? link === device : link !== device && containsCidr(prefix, address),
    );
  // A guest is not a node merely because the host routes a network to it.
  const peers = survey.peers.filter((cidr) => !bindings.has(cidr.replace(/\/.*/, "")));
  const { tunnels } = survey;
  return {
    anySource,
    anySourceLinks,
    sideRoutes: survey.sideRoutes.filter(isSafe),
    tunnels,
    nodes: tunnels.length === 0 ? [] : peerSet([...peers, ...fleet.nodes]),
  };
}
