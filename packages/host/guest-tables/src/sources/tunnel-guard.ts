/**
 * Keeps guests out of the tunnels between the nodes. A tunnel believes the source of any inner packet,
 * and masquerading makes a guest's outer packet look like its node's. So the sender's node drops what
 * goes to a node that it knows, and each node drops what it can tell is not from another node.
 */
import {
  type AddressSet,
  type Chain,
  FAMILIES,
  FORWARDED_BY_IPVS,
  familyOf,
  peerCover,
  regularChain,
} from "@ringwall/nftables";
import { SourceDropKind } from "@ringwall/wire";
import type { Bindings } from "../table/bindings.ts";
import { refuse } from "./drop-counters.ts";
import type { SourceSettings } from "./source-settings.ts";

const NODE_SETS = { ip: "nodes4", ip6: "nodes6" } as const;

/** The chains for the packets that leave the host, and for those that are addressed to it. */
const CHAINS = { outbound: "tunnel_to_node", to_host: "tunnel_to_host" } as const;

/** The alternative matches for the packets of guests. */
export interface GuestMatches {
  /** By their source address or their interface. */
  readonly from: readonly string[];
  /** By a destination in the guests' networks. */
  readonly to: readonly string[];
}

/** Returns the sets that the chains need. */
export function tunnelSets({ tunnels, nodes }: SourceSettings): AddressSet[] {
  if (tunnels.length === 0) return [];
  const { hosts4, hosts6 } = peerCover(nodes, "nodes");
  return [
    { name: NODE_SETS.ip, type: "ipv4_addr", interval: false, elements: hosts4 },
    { name: NODE_SETS.ip6, type: "ipv6_addr", interval: false, elements: hosts6 },
  ];
}

/** Returns the rules that lead the tunnel packets of a base chain to the guard. They see them after NAT. */
export function tunnelRules({ tunnels }: SourceSettings, base: keyof typeof CHAINS): string[] {
  return [...new Set(tunnels.map(({ match }) => `${match} jump ${CHAINS[base]} comment "tunnel"`))];
}

/** Returns the targets of `tunnelRules`. */
export function tunnelChains(
  { tunnels }: SourceSettings,
  bindings: Bindings,
  guests: GuestMatches,
): Chain[] {
  if (tunnels.length === 0) return [];
  const drop = (why: string) => (match: string) => refuse(match, SourceDropKind.TUNNEL, why);
  const exempt = [...bindings].flatMap(([address, { mayUseAnySource }]) =>
    mayUseAnySource ? `${familyOf(address)} saddr ${address} return comment "any source"` : [],
  );
  const bySender = [
    // A node port would send a guest's packet on with the address of yet another node.
    drop("redirected")("ct status dnat"),
    ...FAMILIES.map((family) => `${family} saddr @${NODE_SETS[family]} return comment "a node"`),
    ...guests.from.map(drop("from a guest")),
  ];
  const inner = tunnels.flatMap(({ device, addresses }) => [
    `iifname "${device}"`,
    ...addresses.map((cidr) => `${familyOf(cidr)} daddr ${cidr}`),
  ]);
  return [
    regularChain(CHAINS.outbound, [
      ...FAMILIES.map(
        (family) => `${family} daddr != @${NODE_SETS[family]} return comment "no node"`,
      ),
      ...exempt,
      drop("redirected")(FORWARDED_BY_IPVS),
      ...bySender,
    ]),
    regularChain(CHAINS.to_host, [
      'iif "lo" return comment "the host itself"',
      ...exempt,
      ...tunnels.map(({ device, match }) => `iifname "${device}" ${match}`).map(drop("nested")),
      ...bySender,
      ...[...inner, ...guests.to].map(drop("from the pod network")),
    ]),
  ];
}
