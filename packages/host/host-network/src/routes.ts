/** Answers questions about the host's routes. */
import { containsPrefix, isIpv6, type Prefix, parsePrefix } from "@ringwall/addresses";
import type { Link } from "./links.ts";
import type { Route as ListedRoute } from "./rtnetlink/route-messages.ts";
import type { SideRoute } from "./survey.ts";

interface Route extends Prefix, Pick<ListedRoute, "prefix" | "hasGateway" | "isAdvertised"> {
  readonly device: string;
}

/** Interface names that are safe in an nft string and in a path. */
const DEVICE_NAME = /^\w[\w.@+-]*$/;
const LINK_SCOPE = parsePrefix("fe00::/7");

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

  /** For IPv4, `main` has only the main table, so `side` adds the routes of the others. */
  constructor(
    main: readonly ListedRoute[],
    links: readonly Pick<Link, "index" | "name">[],
    side: readonly SideRoute[] = [],
  ) {
    const listed = parseRoutes(main, links);
    const added = side.flatMap(({ device, prefix = "" }) => {
      const parsed = parsePrefix(prefix);
      return parsed ? { ...parsed, prefix, device, hasGateway: false, isAdvertised: false } : [];
    });
    const routes = [...listed, ...added].sort((a, b) => b.length - a.length);
    const defaults = routes.filter(({ length }) => length === 0);
    this.uplinks = devicesOf(defaults);
    this.trustedUplinks = devicesOf(defaults.filter(({ isAdvertised }) => !isAdvertised));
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

  /** Returns an interface's subnets, apart from link-local ones and those with a part that lies elsewhere. */
  exclusiveSubnets(device: string): string[] {
    const [own, others] = [true, false].map((isOwn) =>
      this.#listed.filter((route) => (route.device === device) === isOwn),
    );
    return (own ?? [])
      .filter(
        (route) => isDirect(route) && !isHostRoute(route) && !containsPrefix(LINK_SCOPE, route),
      )
      .filter((route) => !others?.some((other) => containsPrefix(route, other)))
      .map(({ prefix }) => prefix);
  }

  /** True if a smaller prefix within `network` has a route through a gateway. */
  hasRemotePart(network: string): boolean {
    const prefix = parsePrefix(network);
    return this.#listed.some(
      (route) => isRemote(route) && containsPrefix(prefix, route) && !containsPrefix(route, prefix),
    );
  }
}

function parseRoutes(
  routes: readonly ListedRoute[],
  links: readonly Pick<Link, "index" | "name">[],
): Route[] {
  const usable = links.filter(({ name }) => DEVICE_NAME.test(name) && name !== "lo");
  const devices = new Map(usable.map(({ index, name }) => [index, name]));
  return routes.flatMap(({ prefix, link, hasGateway, isAdvertised }) => {
    const [device, parsed] = [devices.get(link), parsePrefix(prefix)];
    // An IPv4-mapped prefix is parsed as IPv4, but its route carries no IPv4 packet.
    if (device === undefined || parsed?.bits !== (isIpv6(prefix) ? 128 : 32)) return [];
    const { first, last, bits, length } = parsed;
    return { first, last, bits, length, prefix, device, hasGateway, isAdvertised };
  });
}

/** A guest could cause a route with a router advertisement, or a host route with a redirect. */
function isRemote(route: Route): boolean {
  return route.hasGateway && !route.isAdvertised && !isHostRoute(route);
}

function isDirect({ hasGateway, length }: Route): boolean {
  return !hasGateway && length > 0;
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
