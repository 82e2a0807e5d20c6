/** Reads the host's tunnels, and its other routing tables. */

import { toCidrs } from "@ringwall/addresses";
import type { Netns } from "@ringwall/netlink";
import { isLinkText } from "@ringwall/wire";
import { type Link, listLinks } from "./links.ts";
import { listAllRoutes } from "./list-routes.ts";
import { listForwarding } from "./neighbours.ts";
import { type Route as ListedRoute, MAIN_TABLE } from "./rtnetlink/route-messages.ts";

/** An interface that takes the inner packet out of any outer one, without asking who sent it. */
export interface OpenTunnel {
  readonly device: string;
  /** Matches the outer packets. */
  readonly match: string;
  /** The host's addresses inside the tunnel, as CIDRs. */
  readonly addresses: readonly string[];
}

/** A route outside the main table. `prefix` is undefined for a default route. */
export interface SideRoute {
  readonly table: string;
  readonly device: string;
  readonly prefix: string | undefined;
}

export interface HostSurvey {
  readonly tunnels: readonly OpenTunnel[];
  /** The machines to which the host sends tunnel packets or routes a network, as CIDRs. */
  readonly peers: readonly string[];
  /** The default routes, and the direct routes to links that guests can have. */
  readonly sideRoutes: readonly SideRoute[];
  readonly hasBridge: boolean;
}

export const NO_SURVEY: HostSurvey = { tunnels: [], peers: [], sideRoutes: [], hasBridge: false };

/** The IP protocols of the tunnels without a UDP port. WireGuard and IPsec authenticate their peers. */
const TUNNEL_PROTOCOLS: Readonly<Record<string, string>> = {
  ipip: "4",
  sit: "41",
  ip6tnl: "{ 4, 41 }",
  gre: "47",
  gretap: "47",
  ip6gre: "47",
  ip6gretap: "47",
};
const UDP_TUNNELS = ["vxlan", "geneve"];
const GUEST_KINDS = ["veth", "netkit", "tun", "bridge"];

/** One next hop of a unicast route. */
interface Route extends SideRoute {
  readonly gateway: string | undefined;
}

/** Rejects if netlink fails. */
export async function surveyHost(netns: Netns): Promise<HostSurvey> {
  const all = await listLinks(netns);
  const links = all.filter(({ name, isUp }) => isUp && isLinkText(name));
  const names = new Map(all.map(({ index, name }) => [index, name]));
  const routes = (await listAllRoutes(netns)).flatMap((route) => readRoute(route, names));
  const kinds = new Map(links.map(({ name, kind }) => [name, kind]));
  const tunnels = links.flatMap(tunnelOf);
  const peers: unknown[] = [];
  for (const { index, kind, remote } of links.filter((link) => tunnelOf(link).length > 0)) {
    const entries = kind === "vxlan" ? await listForwarding(netns, index) : [];
    peers.push(remote, ...entries.map((entry) => entry.remote));
  }
  if (tunnels.length > 0) peers.push(...gatewaysOf(routes, kinds));
  const sideRoutes = routes.flatMap(({ gateway, ...route }) => {
    const kind = kinds.get(route.device);
    const leadsToGuest = gateway === undefined && GUEST_KINDS.includes(kind ?? "");
    const isUplink = route.prefix === undefined && kind !== undefined && kind !== "bridge";
    return route.table !== String(MAIN_TABLE) &&
      (route.prefix === undefined ? isUplink : leadsToGuest)
      ? route
      : [];
  });
  const hasBridge = links.some(({ kind }) => kind === "bridge");
  return { tunnels, peers: [...new Set(toCidrs(peers))].sort(), sideRoutes, hasBridge };
}

function tunnelOf({ name, kind, udpPort, addresses = [] }: Link): OpenTunnel[] {
  const protocol = TUNNEL_PROTOCOLS[kind];
  const isUdp = UDP_TUNNELS.includes(kind) && udpPort !== undefined;
  if (!isUdp && protocol === undefined) return [];
  const match = isUdp ? `udp dport ${udpPort}` : `meta l4proto ${protocol}`;
  const own = addresses.flatMap(({ address, isGlobal }) => (isGlobal ? address : []));
  return [{ device: name, match, addresses: toCidrs(own) }];
}

/**
 * IP-in-IP has its peers only in its routes. A network plugin may also route the nodes of its own subnet
 * without the tunnel, although they listen for it. A gateway inside a UDP tunnel is not its outer end.
 */
function gatewaysOf(routes: readonly Route[], kinds: ReadonlyMap<string, string>): string[] {
  const routers = new Set(routes.flatMap(({ prefix, gateway }) => (prefix ? [] : gateway)));
  return routes.flatMap(({ gateway, device }) =>
    gateway === undefined || routers.has(gateway) || UDP_TUNNELS.includes(kinds.get(device) ?? "")
      ? []
      : gateway,
  );
}

/** A guest could cause a route with a router advertisement, so those do not count. */
function readRoute(
  { table: number, prefix, link, gateway, isAdvertised }: ListedRoute,
  names: ReadonlyMap<number, string>,
): Route[] {
  const [table, device] = [String(number), names.get(link)];
  if (device === undefined || isAdvertised || prefix.startsWith("fe80:")) return [];
  if (prefix.endsWith("/0")) return [{ table, device, prefix: undefined, gateway }];
  return toCidrs([prefix]).map((cidr) => ({ table, device, prefix: cidr, gateway }));
}
