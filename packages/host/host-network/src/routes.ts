/** The host's routes. They come from /proc, which needs no program and so delays no starting pod. */
import { containsPrefix, type Prefix, parsePrefix, toPrefix } from "@ringwall/addresses";
import type { SideRoute } from "./survey.ts";

interface Route extends Prefix {
  readonly device: string;
  /** The RTF_ flags of linux/route.h and linux/ipv6_route.h. */
  readonly flags: number;
}

const RTF_GATEWAY = 0x2;
const RTF_REJECT = 0x200;
const RTF_ADDRCONF = 0x4_0000;
const RTF_ANYCAST = 0x10_0000;
const RTF_LOCAL = 0x8000_0000;
/** Interface names that are safe in an nft string and in a path. */
const DEVICE_NAME = /^\w[\w.@+-]*$/;
const LINK_SCOPE = parsePrefix("fe00::/7");

/** The texts of /proc/net/route and /proc/net/ipv6_route. */
export interface RouteFiles {
  readonly ip?: string | undefined;
  readonly ip6?: string | undefined;
}

/** The most specific route to an address. */
export interface FoundRoute {
  readonly device: string;
  readonly hasGateway: boolean;
  readonly isHostRoute: boolean;
}

/** An immutable copy of the routes. All lists of interfaces are sorted. */
export class RouteTable {
  /** The interfaces with a default route. */
  readonly uplinks: readonly string[];
  /** Those of `uplinks` whose route is not from a router advertisement, which a guest could send. */
  readonly trustedUplinks: readonly string[];
  /** Other interfaces with a route through a gateway, such as an overlay's tunnel. */
  readonly gatewayLinks: readonly string[];
  /** The interfaces with a direct route that is not link-local. */
  readonly addressed: readonly string[];
  /** The interfaces with a route to more than one address, apart from link-local and default routes. */
  readonly subnetLinks: readonly string[];
  readonly #listed: readonly Route[];
  /** The longest come first. */
  readonly #subnets: readonly Route[];
  readonly #hostRoutes: ReadonlyMap<string, Route>;

  /** For IPv4, /proc has only the main table, so `side` adds the routes of the others. */
  constructor(files: RouteFiles, side: readonly SideRoute[] = []) {
    const listed = parseRoutes(files);
    const added = side.flatMap(({ device, prefix = "" }) => {
      const parsed = parsePrefix(prefix);
      return parsed ? { ...parsed, device, flags: 0 } : [];
    });
    const routes = [...listed, ...added].sort((a, b) => b.length - a.length);
    const defaults = routes.filter(({ length }) => length === 0);
    this.uplinks = devicesOf(defaults);
    this.trustedUplinks = devicesOf(defaults.filter(({ flags }) => (flags & RTF_ADDRCONF) === 0));
    this.gatewayLinks = devicesOf(listed.filter(isRemote)).filter(
      (each) => !this.trustedUplinks.includes(each),
    );
    this.addressed = devicesOf(
      routes.filter((route) => isDirect(route) && !containsPrefix(LINK_SCOPE, route)),
    );
    this.#listed = listed;
    this.#subnets = routes.filter((route) => route.length > 0 && !isHostRoute(route));
    this.subnetLinks = devicesOf(
      this.#subnets.filter((route) => !containsPrefix(LINK_SCOPE, route)),
    );
    // The first of several routes to an address wins.
    const hosts = routes.filter(isHostRoute).reverse();
    this.#hostRoutes = new Map(hosts.map((route) => [keyOf(route), route]));
  }

  /** Returns the most specific route to an address or a prefix, unless that is a default route. */
  lookUp(address: string): FoundRoute | undefined {
    const target = parsePrefix(address);
    if (target === undefined) return undefined;
    const route =
      this.#hostRoutes.get(keyOf(target)) ??
      this.#subnets.find((each) => containsPrefix(each, target));
    if (route === undefined) return undefined;
    return { device: route.device, hasGateway: !isDirect(route), isHostRoute: isHostRoute(route) };
  }

  /** Returns the interfaces that have a subnet of their own within one of `networks`. */
  linksWithin(networks: readonly string[]): string[] {
    const prefixes = networks.map(parsePrefix);
    const subnets = this.#listed.filter((route) => isDirect(route) && !isHostRoute(route));
    return devicesOf(
      subnets.filter((route) => prefixes.some((each) => containsPrefix(each, route))),
    );
  }

  /** True if a smaller prefix within `network` has a route through a gateway. */
  hasRemotePart(network: string): boolean {
    const prefix = parsePrefix(network);
    return this.#listed.some(
      (route) => isRemote(route) && containsPrefix(prefix, route) && !containsPrefix(route, prefix),
    );
  }
}

function parseRoutes({ ip = "", ip6 = "" }: RouteFiles): Route[] {
  const rows = (text: string) =>
    text.split("\n").flatMap((line) => (line.trim() === "" ? [] : [line.trim().split(/\s+/)]));
  const routes = [...rows(ip).slice(1).map(parseRoute4), ...rows(ip6).map(parseRoute6)];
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
  return { ...toPrefix(address, length, 32), device, flags: Number.parseInt(flags, 16) };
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
  return {
    ...toPrefix(BigInt(`0x${target}`), length, 128),
    device,
    flags: Number.parseInt(flags, 16),
  };
}

/** A guest could cause a route with a router advertisement, or a host route with a redirect. */
function isRemote(route: Route): boolean {
  return (route.flags & (RTF_GATEWAY | RTF_ADDRCONF)) === RTF_GATEWAY && !isHostRoute(route);
}

function isDirect({ flags, length }: Route): boolean {
  return (flags & RTF_GATEWAY) === 0 && length > 0;
}

function isHostRoute({ length, bits }: Prefix): boolean {
  return length === bits;
}

function keyOf({ bits, first }: Prefix): string {
  return `${bits} ${first}`;
}

function devicesOf(routes: readonly Route[]): string[] {
  return [...new Set(routes.map(({ device }) => device))].sort();
}
