/**
 * Linux derives a connection's TCP timestamps from the dialled address: see net/core/secure_seq.c. So an
 * endpoint that a host calls under two addresses can take a new SYN for an old segment of a connection in
 * TIME_WAIT: see `tcp_timewait_state_process` in net/ipv4/tcp_minisocks.c.
 */

import { readFile } from "node:fs/promises";
import { type Connection, Conntrack, L4, listConnections } from "@ringwall/agent";
import { interfaceAddresses } from "@ringwall/host-network";
import type { OutboundRoute } from "@ringwall/wire";
import { type Check, warn } from "./check.ts";

const SYSCTL = "/proc/sys/net/ipv4/tcp_timestamps";
const RANDOM_OFFSETS = "1";

/**
 * Suggests timestamps without offsets if two of this host's routes share an endpoint. Any caller could
 * dial an endpoint directly too, so that counts only while conntrack shows it.
 */
export async function timestampChecks(routes: readonly OutboundRoute[]): Promise<Check[]> {
  if (routes.length === 0) return [];
  const setting = await readFile(SYSCTL, "utf8").catch(() => "");
  if (setting.trim() !== RANDOM_OFFSETS) return [];
  const found = findSharedEndpoint(routes) ?? findDialledTwice(routes, await ownConnections());
  if (found === undefined) return [];
  return [
    warn(
      "TCP timestamps",
      `${found}, which can delay new connections`,
      "at 30 or more a second, set the sysctl net.ipv4.tcp_timestamps=2; peers can then tell this host's uptime",
    ),
  ];
}

/** Describes a TCP endpoint that two routes have. */
export function findSharedEndpoint(routes: readonly OutboundRoute[]): string | undefined {
  const firstRoutes = new Map<string, string>();
  for (const { outbound, splits } of routes) {
    for (const endpoint of splits.flatMap(({ endpoints }) => endpoints)) {
      const socket = /^tcp\/([^@]+)/.exec(endpoint)?.[1];
      if (socket === undefined) continue;
      const first = firstRoutes.get(socket) ?? outbound;
      if (first !== outbound) return `${first} and ${outbound} both lead to ${socket}`;
      firstRoutes.set(socket, outbound);
    }
  }
  return undefined;
}

/** Describes an endpoint that one source has called both through a route and under another address. */
export function findDialledTwice(
  routes: readonly OutboundRoute[],
  connections: readonly Connection[],
): string | undefined {
  const services = new Map(
    routes.flatMap(({ outbound, virtualAddressV4, virtualAddressV6 }) =>
      [virtualAddressV4, virtualAddressV6].map((address) => [address, outbound] as const),
    ),
  );
  const byEnds = Map.groupBy(
    connections,
    ({ caller, callee, port }) => `${caller} ${callee} ${port}`,
  );
  for (const group of byEnds.values()) {
    const routed = group.find(({ dialled }) => services.has(dialled));
    const other = routed && group.find(({ dialled }) => dialled !== routed.dialled);
    if (routed !== undefined && other !== undefined)
      return `this host calls ${services.get(routed.dialled)} also at ${other.dialled}`;
  }
  return undefined;
}

/** Leaves out guests, which have a sysctl of their own. Empty without root. */
async function ownConnections(): Promise<Connection[]> {
  const tracked = await listConnections(new Conntrack(["nft"]), { protocol: L4.tcp }).catch(
    () => [],
  );
  const own = new Set(interfaceAddresses());
  return tracked.filter(({ caller }) => own.has(caller));
}
