/** Matches inbound connections by their conntrack entries, so that one rule covers both directions. */
import {
  ADDRESSED_HERE,
  comparedPortMatches,
  DIALLED_PORT,
  dialledProtocolMatches,
  type Family,
  FIRST_EPHEMERAL_PORT,
  HANDSHAKE_SEEN,
  L4,
  regularChain,
  SKIP_KNOWN_DIRECTION,
} from "@ringwall/nftables";
import { Protocol, type ProtocolPorts, portProtocolName } from "@ringwall/wire";
import { SERVED_PORT } from "../quarantine/exemptions.ts";
import type { PolicyRule } from "./policy-rules.ts";

/** A kind of inbound connection, and where its entry has the values that rules match. */
export interface ConnectionKind {
  readonly name: string;
  /** The field of the entry's original direction that holds the client's address. */
  readonly client: "saddr" | "daddr";
  /** The conntrack directions of the client's packets and of the server's. */
  readonly directions: readonly [arriving: string, leaving: string];
  /** Rules that accept the packets of a connection that is outbound after all. */
  readonly skips: readonly string[];
  /** Returns alternative matches for both directions of some traffic. */
  matches(traffic: ProtocolPorts, family: Family, ruleId: string): readonly string[];
  /** Returns what a connection must also match, to count as one that this rule serves. */
  only?(rule: PolicyRule): string;
}

const SOURCE_PORT = "ct original proto-src";
const TCP = `meta l4proto ${L4.tcp}`;
const LOW_TO_HIGH = `${SOURCE_PORT} < ${FIRST_EPHEMERAL_PORT} ${DIALLED_PORT} >= ${FIRST_EPHEMERAL_PORT}`;

/** Alternative matches for a connection whose first tracked packet went from a low port to an ephemeral one. */
export const FROM_SERVER_PORTS: readonly string[] = [L4.tcp, L4.udp].map(
  (protocol) => `meta l4proto ${protocol} ${LOW_TO_HIGH}`,
);

/** Accepts this host's own connection if conntrack has reversed it. */
export const OWN_CLIENT_CHAIN = regularChain("interfaces_own_client", [
  SKIP_KNOWN_DIRECTION,
  'accept comment "reversed"',
]);

/** A connection to a port of the host, or to one that it publishes. */
export const DIALLED: ConnectionKind = {
  name: "interfaces_dialled",
  client: "saddr",
  directions: ["original", "reply"],
  skips: [`${TCP} ${LOW_TO_HIGH} jump ${OWN_CLIENT_CHAIN.name} comment "reversed"`],
  matches: dialledProtocolMatches,
};

/** A connection that NAT or IPVS has delivered to a port of the host. */
export const REDIRECTED: ConnectionKind = {
  name: "interfaces_redirected",
  client: "saddr",
  directions: ["original", "reply"],
  skips: [],
  matches: (traffic, family, ruleId) => {
    const protocol = portProtocolName(traffic.protocol);
    const dialled = dialledProtocolMatches(traffic, family, ruleId);
    if (protocol === undefined || traffic.ports.length === 0) return dialled;
    return [
      ...comparedPortMatches(protocol, SERVED_PORT, traffic.ports, ruleId),
      ...dialled.map((match) => `ct status dnat ${ADDRESSED_HERE} ${match}`),
    ];
  },
};

/**
 * A connection that conntrack picked up at a packet of this host's server. That also happens when a UDP
 * server's source address changes with its route.
 */
export const REVERSED: ConnectionKind = {
  name: "interfaces_reversed",
  client: "daddr",
  directions: ["reply", "original"],
  skips: [HANDSHAKE_SEEN.match, "tcp flags & syn == syn"].map(
    (match) => `${match} accept comment "direction known"`,
  ),
  matches: ({ protocol, ports }, _, ruleId) => {
    if (protocol === Protocol.ANY) return [""];
    const name = portProtocolName(protocol);
    return name === undefined ? [] : comparedPortMatches(name, SOURCE_PORT, ports, ruleId);
  },
  // UDP has no handshake, so under a rule for all ports this would catch flows that the host opens.
  only: ({ hasPorts }) => (hasPorts ? "" : TCP),
};
