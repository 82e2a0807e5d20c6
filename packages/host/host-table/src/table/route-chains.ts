/** The chains of one route. Hosts and guests share them, and differ in how packets get there. */
import { parseV4, parseV6 } from "@ringwall/addresses";
import { type Chain, inexpressible, L4, regularChain, toNftComment } from "@ringwall/nftables";
import { type Endpoint, type PortShares, socketText } from "@ringwall/routes";
import type { OutboundRoute } from "@ringwall/wire";
import { handOver, ownEndpointsOf } from "./own-endpoints.ts";
import { portsOf } from "./route-shares.ts";
import { type Draw, RANDOM_DRAW, socketDraw, weightedChoice } from "./weighted-choice.ts";

/** nft's name for each address family. */
export const NFT_FAMILY = { 4: "ip", 6: "ip6" } as const;

/** Which endpoints are on the caller's host, and how calls to them are labelled. */
export interface OwnHost {
  isOwn(address: string): boolean;
  label?(endpoint: Endpoint): string;
}

/** A compiled route. */
export interface RouteChains {
  readonly ports: readonly PortShares[];
  readonly chains: readonly Chain[];
  /** If there are any, the table needs an `untranslatedChain`. */
  readonly ownEndpoints: readonly Endpoint[];
  /** Returns the rule that leads the calls to a port at its `virtualAddress` into the chains. */
  entry(port: Omit<PortShares, "splits">): string;
}

/**
 * Compiles the chains that DNAT new connections to an endpoint, with the shares of `ports`. Their
 * names start with `prefix`. Throws AgentError `policy-not-expressible`.
 *
 * Only a connection's first packet traverses these chains and conntrack handles the rest, so a
 * route change does not affect existing connections.
 */
export function compileRoute(
  prefix: string,
  route: OutboundRoute,
  host: OwnHost,
  ports: readonly PortShares[] = portsOf(route),
): RouteChains {
  checkVirtualAddresses(route);
  const nameOf = ({ protocol, servicePort, family }: Omit<PortShares, "splits">) =>
    `${prefix}_${protocol}_${servicePort}_${NFT_FAMILY[family]}`;
  // ClusterIPs of one family share their chains.
  const distinct = new Map(ports.map((port) => [nameOf(port), port]));
  return {
    ports,
    chains: [...distinct].flatMap(([name, port]) => portChains(name, port, host)),
    ownEndpoints: ownEndpointsOf(ports, host.isOwn),
    entry(port) {
      const { virtualAddress, protocol, servicePort, family } = port;
      const comment = toNftComment(`${route.outbound} ${protocol}/${servicePort}`);
      return `${NFT_FAMILY[family]} daddr ${virtualAddress} ${protocol} dport ${servicePort} counter goto ${nameOf(port)} comment "${comment}"`;
    },
  };
}

/** TCP gets a reset, because TCP over IPv6 treats "port unreachable" as a transient error. */
export function rejections(match: string): string[] {
  return [
    `${match} meta l4proto tcp counter reject with tcp reset comment "no endpoint"`,
    `${match} counter reject with icmpx type port-unreachable comment "no endpoint"`,
  ];
}

/** The rules that refuse every call. */
export const REJECTIONS: readonly string[] = rejections("").map((rule) => rule.trim());

/** Any other address could belong to a real host, and a route must not capture its traffic. */
function checkVirtualAddresses(route: OutboundRoute): void {
  const { outbound, virtualAddressV4: ip, virtualAddressV6: ip6 } = route;
  if (ip !== "" && parseV4(ip) < 0xf000_0000) {
    throw inexpressible(`virtual address "${ip}" of outbound "${outbound}" is not in 240.0.0.0/4`);
  }
  if (ip6 !== "" && (parseV6(ip6) ?? 0n) >> 121n !== 0x7en) {
    throw inexpressible(`virtual address "${ip6}" of outbound "${outbound}" is not in fc00::/7`);
  }
}

/** Returns chains that pick a split by weight, and then one of its endpoints uniformly. */
function portChains(
  name: string,
  { splits, protocol, family }: PortShares,
  host: OwnHost,
): Chain[] {
  const draw = protocol === "udp" ? socketDraw(NFT_FAMILY[family]) : RANDOM_DRAW;
  const [only] = splits;
  if (only !== undefined && splits.length === 1)
    return endpointChains(name, only.endpoints, host, draw);
  const jumps = splits.map(({ weight, key }, at) => ({
    statement: `goto ${name}_split${at}`,
    weight,
    key,
  }));
  return [
    ...splits.flatMap(({ endpoints }, at) =>
      endpointChains(`${name}_split${at}`, endpoints, host, draw),
    ),
    ...weightedChoice(name, jumps, draw),
  ];
}

function endpointChains(
  name: string,
  endpoints: readonly Endpoint[],
  host: OwnHost,
  draw: Draw,
): Chain[] {
  if (endpoints.length === 0) return [regularChain(name, REJECTIONS)];
  const translation = (endpoint: Endpoint) =>
    host.isOwn(endpoint.address)
      ? handOver(endpoint, host.label?.(endpoint))
      : `meta l4proto ${L4[endpoint.protocol]} dnat ${NFT_FAMILY[endpoint.family]} to ${socketText(endpoint)}`;
  const options = endpoints.map((each) => ({
    statement: translation(each),
    weight: 1,
    key: socketText(each),
  }));
  return weightedChoice(name, options, draw);
}
