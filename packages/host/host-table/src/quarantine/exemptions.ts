/**
 * The packets that the quarantine chains spare. Those chains run after the ordinary ones, so an
 * `accept` here never admits a packet that the policy denies.
 */
import {
  type AgentTraffic,
  type AlwaysAccept,
  agentExemptions,
  agentTrafficMatches,
  type Chain,
  comparedPortMatches,
  DIALLED_PORT,
  entryMatches,
  joinRule,
  L4,
  type PeerEnd,
  protocolMatch,
  regularChain,
} from "@ringwall/nftables";
import { Protocol, portProtocolName } from "@ringwall/wire";

/** The nft expression for a connection's destination port after NAT. */
export const SERVED_PORT = "ct reply proto-src";

/** A server can listen here although agents dial another port, such as that of a load balancer. */
export const DEFAULT_NATS_PORT = 4222;

/** The chain that spares other agents' connections to a NATS server here. */
export const NATS_CHAIN = "quarantine_nats";

/** The chain that spares this agent's own connections. */
export const OWN_AGENT_CHAIN = "quarantine_agent";

/** The rule that drops a packet of a quarantined connection. */
export const DROP = 'counter drop comment "quarantine"';

/**
 * Drops a TCP segment from which conntrack would pick up a connection. Whichever end sends it counts
 * as the caller, so it could turn a denied connection into one that is spared.
 */
export const DROP_PICKUP = `ct state new tcp flags & syn == 0 ${DROP}`;

/** Returns the rules that spare the packets that one of `matches` covers. */
export function spare(why: string, ...matches: readonly string[]): string[] {
  return matches.map((match) => joinRule(match, `accept comment "spared: ${why}"`));
}

/**
 * Returns alternative matches for both directions of the traffic in `entries`, by the port in one of
 * `fields`. An entry's prefix must cover one of `ends`.
 */
export function trafficMatches(
  entries: readonly AlwaysAccept[],
  ends: readonly PeerEnd[],
  ...fields: readonly string[]
): string[] {
  // The reply to an ICMP request has another type.
  const replies = `ct direction reply meta l4proto { ${L4.icmp}, ${L4["ipv6-icmp"]} }`;
  return entries.flatMap((entry) =>
    entryMatches(entry, ends, (traffic, family) => {
      const name = portProtocolName(traffic.protocol);
      if (name !== undefined)
        return fields.flatMap((field) =>
          comparedPortMatches(name, field, traffic.ports, "exemption"),
        );
      const match = protocolMatch(traffic, family, "exemption");
      if (match === undefined) return [];
      return traffic.protocol === Protocol.ICMP ? [match, replies] : [match];
    }),
  );
}

/** Returns the traffic by which agents reach NATS, given the ports that this agent dials. */
export function natsTraffic(ports: readonly number[] = []): AlwaysAccept[] {
  return [...new Set([DEFAULT_NATS_PORT, ...ports])].map((port) => ({ protocol: "tcp", port }));
}

/** Returns `NATS_CHAIN`. A quarantined host's agent needs its connection to receive the release. */
export function natsChain(ports: readonly number[] | undefined): Chain {
  return regularChain(
    NATS_CHAIN,
    spare("NATS", ...trafficMatches(natsTraffic(ports), [], SERVED_PORT, DIALLED_PORT)),
  );
}

/** Returns the quarantine chains of a host that depend on its agent's user and ports. */
export function quarantineAgentChains(agent: AgentTraffic | undefined): Chain[] {
  return [
    natsChain(agent?.ports),
    regularChain(OWN_AGENT_CHAIN, agent ? ownAgentRules(agent) : []),
  ];
}

/**
 * The agent's first connection can be older than conntrack and look inbound, so its socket identifies
 * it. A received packet has a socket only after early demultiplexing, which NAT prevents.
 */
function ownAgentRules(agent: AgentTraffic): string[] {
  const received = trafficMatches(agentExemptions(agent), ["sender", "dialled"], "th sport").map(
    (match) => `${match} fib daddr type local`,
  );
  return [
    ...spare(
      "agent",
      ...agentTrafficMatches(agent).map((match) => `${match} fib saddr type local`),
    ),
    ...spare("agent", ...received.map((match) => `meta skuid ${agent.uid} ${match}`)),
    'meta skuid >= 0 return comment "not the agent"',
    ...spare("agent", ...received.map((match) => `ct direction reply ${match}`)),
  ];
}

/**
 * Matches the reset that this host sends to a route's caller. It comes from the host's own `reject`, which
 * alone makes a reset related, so nothing passes between the caller and a quarantined endpoint.
 */
export const ROUTE_RESET =
  "ct state related ct direction reply ct status dnat tcp flags & rst == rst";
