/** Where the guests' table sees packets, and which packets it never denies. */
import {
  DHCP_REQUESTS,
  DHCPV6_REQUESTS,
  ESSENTIAL_OUTBOUND,
  ESSENTIAL_TRAFFIC,
  ICMP_ERRORS,
} from "./baseline.ts";

/** The table that holds the policies of all guests of a host. */
export const GUEST_TABLE = "inet ringwall_guests";

/** The direction of a connection, as seen by a guest. */
export type Direction = "outbound" | "inbound";

/** The directions in the order in which a packet between two guests is evaluated. */
export const DIRECTIONS: readonly Direction[] = ["outbound", "inbound"];

/** The order of the destination NAT chains of routes. Other programs have theirs at about -100. */
export const ROUTE_PRIORITIES = {
  pick: -110,
  // The rest is only for calls that pick the caller's own host.
  containerPorts: -109,
  hostRules: -108,
  unevaluated: -107,
  untranslated: 32_767,
} as const;

/** The base chains, by name. */
export const GUEST_HOOKS = {
  /** After conntrack (-200) and before destination NAT (-100). */
  sources: { hook: "prerouting", priority: -190 },
  /** Before kube-proxy's destination NAT (-100). Only the first translation of a connection counts. */
  routes: { hook: "prerouting", priority: ROUTE_PRIORITIES.pick },
  /** After destination NAT and IPVS, and before source NAT (100). */
  outbound: { hook: "postrouting", priority: 90 },
  inbound: { hook: "postrouting", priority: 95 },
  /** After the guests' rules, and before other source NAT (100). */
  hairpin: { hook: "postrouting", priority: 99 },
  /** Before an engine's masquerading (100). */
  routed: { hook: "postrouting", priority: 99, type: "nat" },
  /** Before the host's own inbound rules and flow recording. */
  services: { hook: "input", priority: -50 },
  container_input: { hook: "input", priority: -50 },
  container_forward: { hook: "forward", priority: -50 },
  /** After IPVS (99), which takes packets for a virtual address out of this hook. */
  to_host: { hook: "input", priority: 101 },
  /** After flow recording and the caller's own rules, which must see a call that is dropped here. */
  proxy_input: { hook: "input", priority: 105 },
  proxy_output: { hook: "output", priority: -50 },
  /** After destination NAT (-100), and before the host's own outbound rules and flow recording. */
  from_host: { hook: "output", priority: -50 },
} as const;

/**
 * Matches, on postrouting, a packet that a process of this host sent. Neither half is enough: a guest
 * can forge a local IPv6 source, and a bridged frame from a tap device belongs to a local socket.
 */
export const HOST_TRAFFIC = "meta skuid >= 0 fib saddr type local";

type Traffic = typeof ESSENTIAL_TRAFFIC;

/** ICMP errors about a guest's connections pass as related packets, so others need no exemption. */
function withoutIcmpErrors(traffic: Traffic): Traffic {
  return traffic.filter((entry) => !ICMP_ERRORS.includes(entry));
}

/** Returns what a guest may always send. `dhcpServers` matches the destinations of its DHCPv4 messages. */
function sentOnLink(dhcpServers: string): Traffic {
  return withoutIcmpErrors(ESSENTIAL_OUTBOUND).map((entry) => {
    if (entry === DHCP_REQUESTS) return { ...entry, match: `${entry.match} ${dhcpServers}` };
    if (entry === DHCPV6_REQUESTS) return { ...entry, match: `${entry.match} ip6 daddr ff02::1:2` };
    return entry;
  });
}

function inBridgeFamily(traffic: Traffic): Traffic {
  return traffic.map(({ match, why }) => ({
    match: match.replace("meta nfproto ipv4", "meta protocol ip"),
    why,
  }));
}

/** Traffic without which a guest's network would not work. A guest cannot use it to leave its link. */
export const GUEST_ESSENTIAL: Readonly<Record<Direction, Traffic>> = {
  inbound: withoutIcmpErrors(ESSENTIAL_TRAFFIC),
  outbound: sentOnLink("fib daddr type { local, broadcast }"),
};

/** `GUEST_ESSENTIAL` for a table of the bridge family, which has neither `nfproto` nor `fib`. */
export const BRIDGE_ESSENTIAL: Readonly<Record<Direction, Traffic>> = {
  inbound: inBridgeFamily(GUEST_ESSENTIAL.inbound),
  outbound: inBridgeFamily(sentOnLink("ip daddr 255.255.255.255")),
};
