/** The chains that send guests' calls to the endpoints of their routes. */
import { hash } from "node:crypto";
import {
  clusterPortsOf,
  compileRoute,
  type OwnHost,
  ownAddressTest,
  REJECTIONS,
  type RouteChains,
} from "@ringwall/host-table";
import {
  baseChain,
  type Chain,
  FAMILIES,
  familyOf,
  GUEST_HOOKS,
  regularChain,
} from "@ringwall/nftables";
import { contentSet, isFollowedRoute } from "@ringwall/rendered";
import { type Endpoint, VIRTUAL_V6_CIDR } from "@ringwall/routes";
import { memoize, type OutboundRoute } from "@ringwall/wire";
import type { GuestBody } from "../guest-body.ts";
import { GUEST_SETS, mapName } from "../table/bindings.ts";
import { UNLESS_LEASED } from "./cluster-lease.ts";
import { labelForHost, OWN_HOST_CHAINS } from "./own-host.ts";

const HASH_LENGTH = 16;
const UNROUTED = regularChain("unrouted", REJECTIONS);

const BASE_CHAINS = [
  natChain(
    "routes",
    FAMILIES.map((family) => `${family} saddr vmap @${mapName("routes", family)} comment "guests"`),
  ),
  // A guest that picks itself needs the host's address as the source, so that its replies pass the host's NAT.
  natChain(
    "hairpin",
    FAMILIES.map(
      (family) =>
        `ct status dnat ${family} saddr . ${family} daddr @${GUEST_SETS[family]} masquerade comment "the guest itself"`,
    ),
  ),
];

/** Bodies share their equal routes, so each is hashed once. */
const routeKey = memoize(({ splits, ...route }: OutboundRoute): string =>
  digestOf([
    route,
    splits.map(({ key, weight, endpoints, port }) => [
      key,
      weight,
      contentSet(endpoints, "endpoints").digest,
      port,
    ]),
  ]),
);

/** For each of a body's routes, a key that is equal only for equal routes. */
export const routeKeys = memoize(({ policy }: GuestBody): readonly string[] =>
  policy.outboundRoutes.map(routeKey),
);

/** A route's chains, and their common prefix. */
interface NamedRoute extends Pick<RouteChains, "chains" | "ownEndpoints"> {
  readonly name: string;
  readonly virtualAddresses: readonly string[];
  /** The rules that lead into the chains from the virtual addresses, and from the ClusterIPs. */
  readonly virtualRules: readonly string[];
  readonly clusterRules: readonly string[];
}

/**
 * Collects the chains for the routes of one table's bodies. A chain is named after the routes that it
 * stands for and not after their endpoints, so a change of those rewrites it in one transaction and
 * touches no binding.
 */
export class CallerChains {
  /** By `routeKeys`. */
  readonly #routes = new Map<string, NamedRoute>();
  readonly #names = new Set<string>();
  readonly #callers = new Map<string, Chain>();
  readonly #host: OwnHost;
  readonly #ownKey: string;
  #former: ReadonlyMap<string, NamedRoute> | undefined;

  /** Routes that `former` has compiled are reused. */
  constructor(former?: CallerChains, ownAddresses: readonly string[] = []) {
    this.#host = { isOwn: ownAddressTest(ownAddresses), label: labelForHost };
    this.#ownKey = ownAddresses.join();
    if (former !== undefined && former.#ownKey === this.#ownKey) this.#former = former.#routes;
  }

  /** The endpoints of the added routes that are on this host. */
  get ownEndpoints(): Endpoint[] {
    return [...this.#routes.values()].flatMap((route) => route.ownEndpoints);
  }

  /**
   * Returns the chain for the guests with this body, or undefined if it has no routes. Throws AgentError
   * `policy-not-expressible`.
   */
  add(body: GuestBody): string | undefined {
    const keys = routeKeys(body);
    const routes = body.policy.outboundRoutes.map((route, at) =>
      this.#compile(keys[at] ?? "", route),
    );
    if (routes.length === 0) return undefined;
    const name = `caller_${digestOf(routes.map((route) => route.name))}`;
    if (!this.#callers.has(name)) this.#callers.set(name, regularChain(name, callerRules(routes)));
    return name;
  }

  /** Returns all chains, each before those that refer to it. There are none without routes. */
  finish(): Chain[] {
    this.#former = undefined;
    if (this.#callers.size === 0) return [];
    const routes = [...this.#routes.values()].flatMap(({ chains }) => chains);
    const own = this.ownEndpoints.length > 0 ? OWN_HOST_CHAINS : [];
    return [UNROUTED, ...routes, ...this.#callers.values(), ...BASE_CHAINS, ...own];
  }

  #compile(key: string, route: OutboundRoute): NamedRoute {
    const known = this.#routes.get(key);
    if (known !== undefined) return known;
    // While a change is on its way, guests can have different versions of one route.
    let name = `route_${digestOf([route.outbound, route.route])}`;
    for (let version = 2; this.#names.has(name); version += 1)
      name = `${name.split("_v")[0]}_v${version}`;
    const former = this.#former?.get(key);
    const compiled = former?.name === name ? former : compileNamed(name, route, this.#host);
    this.#names.add(name);
    this.#routes.set(key, compiled);
    return compiled;
  }
}

/** The splits of a followed route get chains of their own, because they do not apply to its name. */
function compileNamed(name: string, route: OutboundRoute, host: OwnHost): NamedRoute {
  const virtual = compileRoute(name, route, host);
  const taken = clusterPortsOf(route, virtual.ports);
  const followed = isFollowedRoute(route)
    ? compileRoute(`${name}_cluster`, route, host, taken)
    : undefined;
  return {
    name,
    chains: [...virtual.chains, ...(followed?.chains ?? [])],
    ownEndpoints: [...virtual.ownEndpoints, ...(followed?.ownEndpoints ?? [])],
    virtualAddresses: [route.virtualAddressV4, route.virtualAddressV6].filter(Boolean),
    virtualRules: virtual.ports.map(virtual.entry),
    clusterRules: taken.map((followed ?? virtual).entry),
  };
}

/** A call to a ClusterIP that no rule takes leaves the chain, and is kube-proxy's. */
function callerRules(routes: readonly NamedRoute[]): string[] {
  const virtual = routes.flatMap(({ virtualAddresses }) => virtualAddresses);
  const cluster = routes.flatMap(({ clusterRules }) => clusterRules);
  return [
    ...routes.flatMap(({ virtualRules }) => virtualRules),
    ...[...virtual, VIRTUAL_V6_CIDR].map(
      (address) =>
        `${familyOf(address)} daddr ${address} goto ${UNROUTED.name} comment "no endpoint"`,
    ),
    ...(cluster.length > 0 ? [`${UNLESS_LEASED} accept comment "kube-proxy"`, ...cluster] : []),
  ];
}

function natChain(name: "routes" | "hairpin", rules: readonly string[]): Chain {
  return baseChain(name, { ...GUEST_HOOKS[name], type: "nat" }, rules);
}

function digestOf(value: unknown): string {
  return hash("sha256", JSON.stringify(value)).slice(0, HASH_LENGTH);
}
