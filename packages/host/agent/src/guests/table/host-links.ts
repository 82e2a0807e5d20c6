/** Reads from /proc and /sys how the host reaches its guests. */
import { readFile } from "node:fs/promises";
import {
  type AddressRange,
  parseIp,
  parseLength,
  parseV4,
  parseV6,
  rangeOf,
} from "@ringwall/addresses";
import type { Family } from "@ringwall/nftables";
import { familyOf } from "@ringwall/nftables";
import type { SideRoute } from "../sources/host-survey.ts";

/** Returns a file of the host's network namespace, or undefined if it cannot be read. */
export type ReadHostFile = (path: string) => Promise<string | undefined>;

/** Reads a file of this process's network namespace. */
export const readLocalFile: ReadHostFile = (path) => readFile(path, "utf8").catch(() => undefined);

interface Route extends AddressRange {
  readonly family: Family;
  readonly length: number;
  readonly device: string;
  /** The RTF_ flags of linux/route.h and linux/ipv6_route.h. */
  readonly flags: number;
}

const RTF_GATEWAY = 0x2;
const RTF_REJECT = 0x200;
const RTF_ADDRCONF = 0x4_0000;
const RTF_ANYCAST = 0x10_0000;
const RTF_LOCAL = 0x8000_0000;
const BITS = { ip: 32, ip6: 128 } as const;
/** Interface names that are safe in an nft string and in a path. */
const DEVICE_NAME = /^\w[\w.@+-]*$/;
/** The names of the switches that pass a bridge's packets to netfilter end in these. */
export const BRIDGE_SWITCH = { ip: "iptables", ip6: "ip6tables" } as const;

/** Finds the links to other hosts, and the bridges that serve only `networks`. */
export async function readLinks(
  read: ReadHostFile,
  networks: readonly string[],
): Promise<Readonly<Record<"uplinks" | "gatewayLinks" | "guestBridges", readonly string[]>>> {
  const routes = await readRoutes(read);
  // A guest could send a router advertisement, so a route learned from one makes no uplink.
  const uplinks = devicesOf(
    routes.filter(({ length, flags }) => length === 0 && (flags & RTF_ADDRCONF) === 0),
  );
  const gatewayLinks = devicesOf(routes.filter(isRemote)).filter((each) => !uplinks.includes(each));
  const prefixes = networks.map(prefixOf);
  const serving = devicesOf(
    routes.filter(
      (route) =>
        isDirect(route) &&
        route.length < BITS[route.family] &&
        prefixes.some((prefix) => contains(prefix, route)),
    ),
  );
  const guestBridges: string[] = [];
  for (const device of serving.filter((each) => !uplinks.includes(each))) {
    if ((await bridgeSwitch(read, device, "ip")) !== undefined) guestBridges.push(device);
  }
  return { uplinks, gatewayLinks, guestBridges };
}

/** A snapshot of the host's routes. */
export interface RouteTable {
  /** The interfaces with a default route. */
  readonly uplinks: readonly string[];
  /** The interfaces with a subnet that is not link-local. */
  readonly addressed: readonly string[];
  /** Returns the most specific route to an address, unless that is a default route. */
  lookUp(
    address: string,
  ): { device: string; hasGateway: boolean; isHostRoute: boolean } | undefined;
}

/** Reads the host's routes. For IPv4, /proc has only the main table, so `side` adds those of the others. */
export async function readRouteTable(
  read: ReadHostFile,
  side: readonly SideRoute[] = [],
): Promise<RouteTable> {
  const added = side.flatMap(({ device, prefix }) =>
    prefix ? { ...prefixOf(prefix), length: Number(prefix.split("/")[1]), device, flags: 0 } : [],
  );
  const routes = [...(await readRoutes(read)), ...added].sort((a, b) => b.length - a.length);
  const subnets = routes.filter(({ family, length }) => length > 0 && length < BITS[family]);
  const keyOf = ({ family, first }: Prefix) => `${family} ${first}`;
  const hosts = routes.filter(({ family, length }) => length === BITS[family]);
  // The first of several routes to an address wins.
  const hostRoutes = new Map(hosts.reverse().map((route) => [keyOf(route), route]));
  const linkScope = prefixOf("fe00::/7");
  return {
    uplinks: devicesOf(routes.filter(({ length }) => length === 0)),
    addressed: devicesOf(routes.filter((route) => isDirect(route) && !contains(linkScope, route))),
    lookUp(address) {
      const host = prefixOf(address);
      const route = hostRoutes.get(keyOf(host)) ?? subnets.find((each) => contains(each, host));
      if (route === undefined) return undefined;
      const isHostRoute = route.length === BITS[route.family];
      return { device: route.device, hasGateway: !isDirect(route), isHostRoute };
    },
  };
}

/** Returns those of `networks` that contain a smaller prefix with a route through a gateway. */
export async function findForeignNetworks(
  read: ReadHostFile,
  networks: readonly string[],
): Promise<readonly string[]> {
  if (networks.length === 0) return [];
  const remote = (await readRoutes(read)).filter(isRemote);
  return networks.filter((network) => {
    const [address = "", length = ""] = network.split("/");
    const bits = (parseIp(address)?.length ?? 0) * 16;
    if (bits === 0 || parseLength(length, 0, bits) < 0) return false;
    const prefix = prefixOf(network);
    return remote.some((route) => contains(prefix, route) && !contains(route, prefix));
  });
}

/** True if a bridge passes its packets to netfilter. */
export async function bridgeFilters(
  read: ReadHostFile,
  device: string,
  family: Family,
): Promise<boolean> {
  const own = await bridgeSwitch(read, device, family);
  if (own === undefined) return false;
  // Without br_netfilter this file is missing, and the bridge's own switch has no effect.
  const all = await read(`/proc/sys/net/bridge/bridge-nf-call-${BRIDGE_SWITCH[family]}`);
  return all !== undefined && (all.trim() !== "0" || own.trim() !== "0");
}

function bridgeSwitch(read: ReadHostFile, device: string, family: Family) {
  return read(`/sys/class/net/${device}/bridge/nf_call_${BRIDGE_SWITCH[family]}`);
}

async function readRoutes(read: ReadHostFile): Promise<Route[]> {
  const [v4, v6] = await Promise.all([read("/proc/net/route"), read("/proc/net/ipv6_route")]);
  const rows = (text = "") =>
    text.split("\n").flatMap((line) => (line.trim() === "" ? [] : [line.trim().split(/\s+/)]));
  const routes = [...rows(v4).slice(1).map(parseRoute4), ...rows(v6).map(parseRoute6)];
  return routes.filter(
    ({ device, flags }) =>
      DEVICE_NAME.test(device) &&
      device !== "lo" &&
      (flags & (RTF_REJECT | RTF_LOCAL | RTF_ANYCAST)) === 0,
  );
}

function parseRoute4([
  device = "",
  target = "0",
  ,
  flags = "0",
  ,
  ,
  ,
  mask = "0",
]: string[]): Route {
  // The kernel prints the bytes of an address as one number in the host's byte order.
  const bytes = Uint32Array.of(Number.parseInt(target, 16));
  const address = BigInt(new DataView(bytes.buffer).getUint32(0));
  const length = Number.parseInt(mask, 16).toString(2).replaceAll("0", "").length;
  const range = rangeOf(address, length, BITS.ip);
  return { ...range, family: "ip", length, device, flags: Number.parseInt(flags, 16) };
}

function parseRoute6([
  target = "0",
  bits = "0",
  ,
  ,
  ,
  ,
  ,
  ,
  flags = "0",
  device = "",
]: string[]): Route {
  const length = Number.parseInt(bits, 16);
  const range = rangeOf(BigInt(`0x${target}`), length, BITS.ip6);
  return { ...range, family: "ip6", length, device, flags: Number.parseInt(flags, 16) };
}

type Prefix = AddressRange & { readonly family: Family };

/** Parses a canonical address or prefix. */
export function prefixOf(text: string): Prefix {
  const family = familyOf(text);
  const [address = "", length = BITS[family]] = text.split("/");
  const number = family === "ip" ? BigInt(parseV4(address)) : (parseV6(address) ?? 0n);
  return { family, ...rangeOf(number, Number(length), BITS[family]) };
}

/** True if `inner` lies within `outer`. */
export function contains(outer: Prefix, inner: Prefix): boolean {
  return outer.family === inner.family && outer.first <= inner.first && inner.last <= outer.last;
}

/** A guest could cause a route with a router advertisement, or a host route with a redirect. */
function isRemote({ family, length, flags }: Route): boolean {
  return (flags & (RTF_GATEWAY | RTF_ADDRCONF)) === RTF_GATEWAY && length < BITS[family];
}

function isDirect({ flags, length }: Route): boolean {
  return (flags & RTF_GATEWAY) === 0 && length > 0;
}

function devicesOf(routes: readonly Route[]): string[] {
  return [...new Set(routes.map(({ device }) => device))].sort();
}
