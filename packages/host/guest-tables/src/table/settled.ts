/**
 * Lets an established TCP connection leave a base chain at its first rule. A direction is *settled* once
 * no later binding can change its verdict: the guest's rules have admitted the connection, or that end
 * is not where a guest can be. An unbound address alone proves nothing, because nftables cannot clear a
 * label when the address is bound.
 *
 * A SYN never takes this shortcut, so an address's next holder cannot open a connection on a stale entry.
 * UDP has no such packet, and is never settled. A machine that moves from behind an uplink onto this host
 * keeps its open connections through this host, whatever rules it gets here.
 */
import {
  type Chain,
  type Direction,
  GUEST_LABELS,
  HANDSHAKE_SEEN,
  HOST_TRAFFIC,
  regularChain,
  SETTLED_LABELS,
  WITHOUT_SYN,
} from "@ringwall/nftables";

/** The interfaces that lead to other hosts. */
export interface RemoteLinks {
  /** Interfaces with a default route. */
  readonly uplinks: readonly string[];
  /** Other interfaces with a route through a gateway, such as an overlay's tunnel. Default: none. */
  readonly gatewayLinks?: readonly string[];
}

/** The kinds of interface that lead to a routed guest, unless they are uplinks. */
const ROUTED_KINDS = ["veth", "netkit", "tun"];

/** The packets that the end of each direction sends: the caller's, or the callee's. */
const SENT_BY_END = { outbound: "ct direction original", inbound: "ct direction reply" } as const;

/** Returns a base chain's first rule. A SYN can reuse a stale conntrack entry, so it never matches. */
export function settledRule(direction: Direction): string {
  return `${SETTLED_LABELS[direction].match} ${WITHOUT_SYN} accept comment "settled"`;
}

/** Returns the rule of a postrouting chain that tries to settle a connection. */
export function settleRule(direction: Direction): string {
  return `meta l4proto 6 ct state established jump settle_${direction} comment "settle"`;
}

/**
 * Returns the chains that set a direction's label. They give no verdict. `toGuests` has the alternative
 * matches for a packet to a guest. An end is located by the packets to it, whose route nobody can forge.
 */
export function settleChains(
  direction: Direction,
  { uplinks, gatewayLinks = [] }: RemoteLinks,
  toGuests: readonly string[],
): Chain[] {
  const settle = (match: string, why: string) =>
    `${match} ${SETTLED_LABELS[direction].set} return comment "${why}"`;
  const skip = (match: string, why: string) => `${match} return comment "${why}"`;
  const other = regularChain(`settle_other_${direction}`, [
    settle(`${SENT_BY_END[direction]} ${HOST_TRAFFIC}`, "the host itself"),
    skip(SENT_BY_END[direction], "to the other end"),
    skip('meta oifkind "bridge"', "guest interface"),
    ...toGuests.map((match) => skip(match, "guest address")),
    ...uplinks.map((name) => settle(`oifname "${name}"`, "uplink")),
    ...ROUTED_KINDS.map((kind) => skip(`meta oifkind "${kind}"`, "guest interface")),
    ...gatewayLinks.map((name) => settle(`oifname "${name}"`, "link to other hosts")),
  ]);
  return [
    other,
    regularChain(`settle_${direction}`, [
      settle(GUEST_LABELS[direction].match, "admitted"),
      // The replies of a connection that may be reversed must still reach the guest's rules.
      `${HANDSHAKE_SEEN.match} goto ${other.name} comment "direction known"`,
    ]),
  ];
}
