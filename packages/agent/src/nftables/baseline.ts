import { EVALUATED_CONNECTION_RULES } from "./conntrack-labels.ts";
import { checkPort } from "./inexpressible.ts";

/** A port that stays open whatever the policy says. */
export interface AlwaysAccept {
  readonly protocol: "tcp" | "udp";
  readonly port: number;
}

/**
 * Traffic that every host accepts, in addition to loopback and replies, because its networking
 * would otherwise break: IPv6 neighbour discovery and the multicast queries that keep it working on
 * snooping switches (RFC 4890 §4.4.1), the IGMP queries that keep IPv4 multicast groups alive on
 * those switches (RFC 4541), the ICMP errors that path MTU discovery needs, and DHCP replies. None
 * of these rules matches TCP.
 */
export const ESSENTIAL_TRAFFIC: readonly { readonly match: string; readonly why: string }[] = [
  {
    match:
      "ip6 hoplimit 255 icmpv6 type { nd-router-solicit, nd-router-advert, nd-neighbor-solicit, nd-neighbor-advert }",
    why: "neighbour discovery",
  },
  { match: "ip6 saddr fe80::/10 icmpv6 type mld-listener-query", why: "multicast listener query" },
  { match: "ip daddr 224.0.0.0/4 igmp type membership-query", why: "IGMP query" },
  {
    match: "icmp type { destination-unreachable, time-exceeded, parameter-problem }",
    why: "ICMP errors",
  },
  {
    match:
      "icmpv6 type { destination-unreachable, packet-too-big, time-exceeded, parameter-problem }",
    why: "ICMPv6 errors",
  },
  { match: "meta nfproto ipv4 udp sport 67 udp dport 68", why: "DHCPv4 client" },
  { match: "ip6 saddr fe80::/10 udp sport 547 udp dport 546", why: "DHCPv6 client" },
];

/**
 * Returns the rules that accept traffic regardless of the policy: loopback, `ESSENTIAL_TRAFFIC` traffic and the
 * always-accept ports. An established connection passes only if the host opened it or this table
 * admitted it. A connection that arrived while the table was missing is evaluated like a new one.
 */
export function baselineRules(alwaysAccept: readonly AlwaysAccept[]): readonly string[] {
  return [
    accept('iif "lo"', "loopback"),
    accept("ct state established,related ct direction reply", "established"),
    ...EVALUATED_CONNECTION_RULES,
    ...ESSENTIAL_TRAFFIC.map(({ match, why }) => accept(match, why)),
    ...alwaysAccept.map(({ protocol, port }) =>
      accept(`${protocol} dport ${checkPort(port)}`, "always accept"),
    ),
  ];
}

function accept(match: string, why: string): string {
  return `${match} counter accept comment "baseline: ${why}"`;
}
