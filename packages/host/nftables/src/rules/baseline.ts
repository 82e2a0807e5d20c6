import { Protocol } from "@ringwall/wire";
import { formatPortRange } from "../table/rule.ts";
import type { Chain } from "../table/table.ts";
import {
  type AlwaysAccept,
  DNS,
  dnsTo,
  entryMatches,
  exemptionMatches,
  sentMatches,
  trafficOf,
} from "./always-accept.ts";
import { EVALUATED_CONNECTION_RULES, SENT_CONNECTION_RULES, TO_GUEST } from "./conntrack-labels.ts";
import { checkPort, inexpressible } from "./inexpressible.ts";
import { FORWARDED_BY_IPVS } from "./ipvs.ts";
import { dialledProtocolMatches, joinRule } from "./protocol-match.ts";

export type { AlwaysAccept };

/** Chain that lets the agent's own connections out. */
const AGENT_CHAIN = "agent";

/** Identifies the agent's own connections, which outbound rules never deny. */
export interface AgentTraffic {
  /** The user id under which the agent runs. */
  readonly uid: number;
  /** TCP ports of the NATS servers. */
  readonly ports: readonly number[];
  /** The addresses of the host's DNS resolvers. Default: any address. */
  readonly resolvers?: readonly string[];
}

/** The messages by which IPv6 finds neighbours and routers. No router forwards them. */
export const NEIGHBOUR_DISCOVERY = {
  match:
    "ip6 hoplimit 255 icmpv6 type { nd-router-solicit, nd-router-advert, nd-neighbor-solicit, nd-neighbor-advert }",
  why: "neighbour discovery",
};

/** The ICMP errors that path MTU discovery needs. */
export const ICMP_ERRORS = [
  {
    match: "icmp type { destination-unreachable, time-exceeded, parameter-problem }",
    why: "ICMP errors",
  },
  {
    match:
      "icmpv6 type { destination-unreachable, packet-too-big, time-exceeded, parameter-problem }",
    why: "ICMPv6 errors",
  },
];

/** The messages of a DHCPv4 client, to any server. */
export const DHCP_REQUESTS = {
  match: "meta nfproto ipv4 udp sport 68 udp dport 67",
  why: "DHCPv4 client",
};

/** The messages of a DHCPv6 client on its own link. */
export const DHCPV6_REQUESTS = {
  match: "ip6 saddr fe80::/10 udp sport 546 udp dport 547",
  why: "DHCPv6 client",
};

/**
 * The messages that a client sends straight to its server, which may be behind a router. For IPv4, that
 * is a request from an Ethernet client with DHCP's magic cookie (RFC 2131 §2 and §3). For IPv6, it is a
 * Request, Renew, Release or Decline (RFC 8415 §7.3 and §21.12).
 */
export const DHCP_RENEWALS = {
  ip: `${DHCP_REQUESTS.match} meta length <= 600 @th,64,24 0x010106 @th,1952,32 0x63825363`,
  ip6: "meta nfproto ipv6 udp sport 546 udp dport 547 meta length <= 600 @th,64,8 { 3, 5, 8, 9 }",
};

/**
 * Traffic that every host accepts, in addition to loopback and replies, because its networking
 * would otherwise break: IPv6 neighbour discovery and the multicast queries that keep it working on
 * snooping switches (RFC 4890 §4.4.1), the IGMP queries that keep IPv4 multicast groups alive on
 * those switches (RFC 4541), the ICMP errors that path MTU discovery needs, and DHCP replies. None
 * of these rules matches TCP.
 */
export const ESSENTIAL_TRAFFIC: readonly { readonly match: string; readonly why: string }[] = [
  NEIGHBOUR_DISCOVERY,
  { match: "ip6 saddr fe80::/10 icmpv6 type mld-listener-query", why: "multicast listener query" },
  { match: "ip daddr 224.0.0.0/4 igmp type membership-query", why: "IGMP query" },
  ...ICMP_ERRORS,
  { match: "meta nfproto ipv4 udp sport 67 udp dport 68", why: "DHCPv4 client" },
  { match: "ip6 saddr fe80::/10 udp sport 547 udp dport 546", why: "DHCPv6 client" },
];

/**
 * The sending side of `ESSENTIAL_TRAFFIC`. Without MLD and IGMP reports, a snooping switch stops
 * delivering multicast to the host, including neighbour solicitations and VRRP advertisements.
 */
export const ESSENTIAL_OUTBOUND: typeof ESSENTIAL_TRAFFIC = [
  NEIGHBOUR_DISCOVERY,
  {
    match:
      "ip6 daddr ff00::/8 icmpv6 type { mld-listener-report, mld-listener-done, mld2-listener-report }",
    why: "multicast listener report",
  },
  { match: "ip daddr 224.0.0.0/4 meta l4proto 2", why: "IGMP report" },
  ...ICMP_ERRORS,
  DHCP_REQUESTS,
  DHCPV6_REQUESTS,
];

/**
 * Returns the rules that accept traffic regardless of the policy: loopback, `ESSENTIAL_TRAFFIC` and the
 * always-accept ports. An established connection passes only if the host opened it or this table
 * admitted it. A connection that arrived while the table was missing is evaluated like a new one.
 */
export function baselineRules(alwaysAccept: readonly AlwaysAccept[]): readonly string[] {
  return [
    accept('iif "lo"', "loopback"),
    accept("ct state established,related ct direction reply", "established"),
    ...EVALUATED_CONNECTION_RULES,
    ...ESSENTIAL_TRAFFIC.map(({ match, why }) => accept(match, why)),
    ...alwaysAccept.flatMap(exemptionMatches).map((match) => accept(match, "always accept")),
  ];
}

/** Returns the rules that accept a connection whose port before NAT is an always-accept port. */
export function dialledAlwaysAcceptRules(alwaysAccept: readonly AlwaysAccept[]): string[] {
  return alwaysAccept
    .filter((entry) => trafficOf(entry).protocol !== Protocol.ICMP)
    .flatMap((entry) => dialledMatches(entry, "sender"))
    .map((match) => accept(match, "always accept"));
}

/** Returns the rules that let traffic out regardless of the policy's outbound rules. */
export function outboundBaselineRules(
  alwaysSend: readonly AlwaysAccept[],
  alwaysAccept: readonly AlwaysAccept[],
  hasGuests = false,
): readonly string[] {
  return [
    // After DNAT in this hook, `oif` still names the route to the original destination.
    send('oif "lo" ct status & dnat == 0', "loopback"),
    send("ct state established,related ct direction reply", "established"),
    ...SENT_CONNECTION_RULES,
    send("fib daddr type local", "loopback"),
    ...(hasGuests ? [send(TO_GUEST.match, "guests"), send(FORWARDED_BY_IPVS, "IPVS")] : []),
    ...ESSENTIAL_OUTBOUND.map(({ match, why }) => send(match, why)),
    // A server can ask for unicast, which the client then sends from a global address.
    send(DHCP_RENEWALS.ip6, "DHCPv6 renewal"),
    ...alwaysAccept.flatMap(answerMatches).map((match) => send(match, "always accept")),
    ...alwaysSend.flatMap(sentMatches).map((match) => send(match, "always send")),
    `jump ${AGENT_CHAIN} comment "rules"`,
  ];
}

/** Returns what the agent's user may always send: DNS queries to the resolvers, and TCP to the NATS ports. */
export function agentExemptions({ ports, resolvers }: AgentTraffic): readonly AlwaysAccept[] {
  const tcp = [...new Set(ports)].sort((a, b) => a - b);
  return [
    ...tcp.map((port) => ({ protocol: "tcp", port })),
    ...(resolvers ? dnsTo(resolvers) : DNS),
  ];
}

/**
 * Returns the nft matches for the agent's own traffic. They apply after DNAT, so they also match the
 * dialled port: the host may translate it, as for a published container port or a NodePort.
 */
export function agentTrafficMatches(agent: AgentTraffic): string[] {
  if (!Number.isInteger(agent.uid) || agent.uid < 0) {
    throw inexpressible(`user id ${agent.uid} is not valid`);
  }
  const entries = agentExemptions(agent);
  const translated = entries
    .flatMap((entry) => dialledMatches(entry, "dialled"))
    .map((match) => `ct status dnat ${match}`);
  return [...entries.flatMap((entry) => entryMatches(entry, ["receiver"])), ...translated].map(
    (match) => `meta skuid ${agent.uid} ${match}`,
  );
}

/** Returns the chain that lets the agent's own traffic out. It is empty without an agent. */
export function agentChain(agent: AgentTraffic | undefined): Chain {
  const matches = agent === undefined ? [] : agentTrafficMatches(agent);
  return { name: AGENT_CHAIN, hook: "", rules: matches.map((match) => send(match, "agent")) };
}

function dialledMatches(entry: AlwaysAccept, end: "sender" | "dialled"): string[] {
  return entryMatches(entry, [end], (traffic) =>
    dialledProtocolMatches(traffic, "ip", "exemption"),
  );
}

/**
 * Matches TCP segments from an always-accept port, except those that open a connection. Conntrack
 * takes a session that predates tracking for an outbound one if the host sent its first tracked
 * packet, and the rescue session must survive that.
 */
function answerMatches(entry: AlwaysAccept): string[] {
  return entryMatches(entry, ["receiver"], ({ protocol, ports }) =>
    (protocol === Protocol.TCP ? ports : []).map(
      ({ start, end }) =>
        `tcp sport ${formatPortRange(checkPort(start), checkPort(end))} tcp flags & (syn | ack) != syn`,
    ),
  );
}

function accept(match: string, why: string): string {
  return joinRule(match, `counter accept comment "baseline: ${why}"`);
}

function send(match: string, why: string): string {
  return joinRule(match, `counter accept comment "always sent: ${why}"`);
}
