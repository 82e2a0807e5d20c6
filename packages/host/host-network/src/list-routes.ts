/** Dumps the host's unicast routes, with one entry for each next hop. */
import { isIpv6 } from "@ringwall/addresses";
import { hasErrno, type Netns } from "@ringwall/netlink";
import { listCached } from "./events/listing-cache.ts";
import { dump } from "./rtnetlink/dump.ts";
import { NEXT_HOP_DUMP, type NextHop } from "./rtnetlink/next-hop-messages.ts";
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
  const routes = [...ipv4, ...ipv6];
  if (routes.every(({ nextHop }) => nextHop === undefined)) return routes;
  const hops = new Map((await dump(netns, NEXT_HOP_DUMP)).map((hop) => [hop.id, hop]));
  return routes.flatMap((route) => expand(route, hops));
}

/** Does what the kernel does unless net.ipv4.nexthop_compat_mode is 0. */
function expand({ nextHop, ...route }: Route, hops: ReadonlyMap<number, NextHop>): Route[] {
  if (nextHop === undefined) return [route];
  return [nextHop, ...(hops.get(nextHop)?.members ?? [])].flatMap((id) => {
    const { link, gateway } = hops.get(id) ?? {};
    if (link === undefined) return [];
    const isSameFamily = gateway !== undefined && isIpv6(gateway) === isIpv6(route.prefix);
    return {
      ...route,
      link,
      hasGateway: gateway !== undefined,
      gateway: isSameFamily ? gateway : undefined,
    };
  });
}
