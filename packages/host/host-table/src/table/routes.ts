import { isIpv6 } from "@ringwall/addresses";
import {
  type AddressSet,
  type Chain,
  OWN_ENDPOINT_LABELS,
  ROUTE_PRIORITIES,
  SetElements,
  SOURCE_BY_ROUTE,
} from "@ringwall/nftables";
import { type Endpoint, VIRTUAL_V6_CIDR } from "@ringwall/routes";
import type { OutboundRoute } from "@ringwall/wire";
import type { CompileOptions } from "./compile-options.ts";
import { ownAddressTest, untranslatedChain } from "./own-endpoints.ts";
import { compileRoute, rejections } from "./route-chains.ts";

const FAMILIES = {
  4: { name: "ip", set: "virtual4", type: "ipv4_addr" },
  6: { name: "ip6", set: "virtual6", type: "ipv6_addr" },
} as const;

/** The compiled form of a policy's outbound routes. */
export interface CompiledRoutes {
  readonly chains: readonly Chain[];
  readonly addressSets: readonly AddressSet[];
  readonly ownEndpoints: readonly Endpoint[];
}

/**
 * Compiles the routes of the host's own calls. Traffic to a virtual address with no endpoint is
 * rejected, so that callers fail fast.
 */
export function compileRoutes(
  routes: readonly OutboundRoute[],
  options: CompileOptions,
): CompiledRoutes {
  const host = { isOwn: ownAddressTest(options.ownAddresses) };
  const compiled = routes.map((route, index) => compileRoute(`route${index}`, route, host));
  const ownEndpoints = compiled.flatMap((each) => each.ownEndpoints);
  const chains = compiled.flatMap((each) => each.chains);
  const entries = compiled.flatMap(({ ports, entry }) => ports.map(entry));
  const virtual = [
    { ...FAMILIES[4], addresses: routes.flatMap((route) => route.virtualAddressV4 || []) },
    { ...FAMILIES[6], addresses: routes.flatMap((route) => route.virtualAddressV6 || []) },
  ].filter(({ addresses }) => addresses.length > 0);
  if (virtual.length === 0) return { chains: [], addressSets: [], ownEndpoints };
  const matches = virtual.map(({ name, set }) => `${name} daddr @${set}`);
  const labelling = virtual.map(({ name, set }) => sourceLabelRule(name, set, options));
  return {
    ownEndpoints,
    chains: [
      ...chains,
      {
        name: "routes",
        hook: `type nat hook output priority ${ROUTE_PRIORITIES.pick}; policy accept;`,
        rules: [...labelling, ...entries],
      },
      ...(ownEndpoints.length > 0 ? OWN_HOST_CHAINS : [SOURCE_CHAIN]),
      {
        name: "unrouted",
        hook: "type filter hook output priority filter; policy accept;",
        // A program may still know the IPv6 address of a route that has stopped offering IPv6.
        rules: [...matches, `ip6 daddr ${VIRTUAL_V6_CIDR}`].flatMap(rejections),
      },
    ],
    addressSets: virtual.map(({ set, type, addresses }) => ({
      name: set,
      type,
      interval: false,
      elements: SetElements.of([...new Set(addresses)]),
    })),
  };
}

/**
 * The kernel picks the source address for the virtual address, before DNAT. If the endpoint lies behind
 * another interface, this chain gives the connection that interface's address, as a direct one would get.
 */
const SOURCE_CHAIN: Chain = {
  name: "route_sources",
  hook: "type nat hook postrouting priority 100; policy accept;",
  rules: [
    `${SOURCE_BY_ROUTE.match} oif != "lo" fib saddr . oif type != local counter masquerade comment "other interface"`,
  ],
};

/** A direct call to a published port keeps its source too, unless the port's own rules replace it. */
const OWN_HOST_CHAINS: readonly Chain[] = [
  untranslatedChain("output"),
  {
    ...SOURCE_CHAIN,
    rules: [
      `${OWN_ENDPOINT_LABELS.picked.match} accept comment "the host itself"`,
      ...SOURCE_CHAIN.rules,
    ],
  },
];

/**
 * Labels the connections whose source `SOURCE_CHAIN` may replace. A source that is not on the interface
 * of the virtual address was chosen on purpose, by the program or by a route's `src`. The only address
 * that the host reports stays too, because peers would deny any other.
 */
function sourceLabelRule(family: string, set: string, { addresses = [] }: CompileOptions): string {
  const reported = addresses.filter((address) => isIpv6(address) === (family === "ip6"));
  const exception = reported.length === 1 ? `${family} saddr != ${reported.join()} ` : "";
  return `${family} daddr @${set} ${exception}fib saddr . oif type local ${SOURCE_BY_ROUTE.set} comment "source by route"`;
}
