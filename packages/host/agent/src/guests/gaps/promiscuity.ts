import type { Link } from "../ports/ip-tool.ts";
import type { ReadHostFile, RouteTable } from "../table/host-links.ts";

/** IFF_PROMISC of linux/if.h. */
const PROMISCUOUS = 0x100;

/**
 * Reads again whether the bridges, and the links that have a subnet with one of `addresses`, are
 * promiscuous. A macvlan child makes them so without an event (`__dev_set_rx_mode` in net/core/dev.c).
 */
export function refreshPromiscuity(
  links: readonly Link[],
  addresses: readonly string[],
  routes: RouteTable,
  read: ReadHostFile,
): Promise<Link[]> {
  const withSubnet = new Set(
    addresses.flatMap((address) => {
      const route = routes.lookUp(address);
      return route?.isHostRoute === false ? route.device : [];
    }),
  );
  return Promise.all(
    links.map(async (link) => {
      if (link.kind !== "bridge" && !withSubnet.has(link.name)) return link;
      const flags = await read(`/sys/class/net/${link.name}/flags`);
      return flags ? { ...link, isPromiscuous: (Number(flags) & PROMISCUOUS) !== 0 } : link;
    }),
  );
}
