/** Dumps the host's unicast routes, with one entry for each next hop. */
import { hasErrno, type Netns } from "@ringwall/netlink";
import { listCached } from "./events/listing-cache.ts";
import { dump } from "./rtnetlink/dump.ts";
import { type Route, routeDump } from "./rtnetlink/route-messages.ts";

/** Lists the main table of IPv4, and all tables of IPv6. The result is never reused. */
export function listMainRoutes(netns: Netns): Promise<readonly Route[]> {
  return dumpRoutes(netns, "main");
}

/** Lists all tables of both families. */
export function listAllRoutes(netns: Netns): Promise<readonly Route[]> {
  // IPv4 routes vanish with their link or address, without an event of their own.
  const parts = ["link", "address", "route"] as const;
  return listCached({ netns, key: "routes", parts, run: () => dumpRoutes(netns, "all") });
}

async function dumpRoutes(netns: Netns, ipv4Tables: "main" | "all"): Promise<Route[]> {
  const [ipv4, ipv6] = await Promise.all([
    dump(netns, routeDump("ipv4", ipv4Tables)).catch((thrown: unknown) => {
      // The kernel creates the main table with the first route.
      if (hasErrno(thrown, "ENOENT")) return [];
      throw thrown;
    }),
    dump(netns, routeDump("ipv6", "all")),
  ]);
  return [...ipv4, ...ipv6];
}
