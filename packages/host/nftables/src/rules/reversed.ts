/**
 * Recognizes reversed TCP connections. When conntrack picks up a connection in mid-stream, it takes the
 * sender of the first segment for the client, even if that is the server (`tcp_new` in
 * net/netfilter/nf_conntrack_proto_tcp.c). Only a connection whose handshake no table saw can be reversed.
 *
 * Accepting every segment without SYN would keep denied connections too. Repairing entries from the
 * socket table needs a running agent, and turning off `nf_conntrack_tcp_loose` would change the whole
 * host. nftables cannot tell an accepted socket from a connected one, so port numbers decide which end
 * can be the client.
 */
import { Protocol, type ProtocolPorts } from "@ringwall/wire";
import { HANDSHAKE_SEEN } from "./conntrack-labels.ts";
import { comparedPortMatches } from "./port-cover.ts";

/** The start of Linux's default range for the ports of clients. */
export const FIRST_EPHEMERAL_PORT = 32_768;

/** Labels a connection at its SYN or SYN+ACK. Such a connection is never reversed. */
export const LABEL_HANDSHAKE = `tcp flags & syn == syn ${HANDSHAKE_SEEN.set} comment "handshake"`;

/** Matches a TCP segment that is neither a SYN nor a SYN+ACK. */
export const WITHOUT_SYN = "tcp flags & syn == 0";

/** Leaves the chain unless the connection can be reversed. */
export const SKIP_KNOWN_DIRECTION = `${HANDSHAKE_SEEN.match} return comment "direction known"`;

/** Matches a valid TCP segment that cannot open a connection. */
export const MID_STREAM = "ct state new,established tcp flags & (syn | ack) == ack";

/** Matches a segment from an ephemeral port to a lower one. */
export const FROM_CLIENT_PORT = `tcp sport >= ${FIRST_EPHEMERAL_PORT} tcp dport < ${FIRST_EPHEMERAL_PORT}`;

/** Matches a segment to an ephemeral port from a lower one. */
export const TO_CLIENT_PORT = `tcp sport < ${FIRST_EPHEMERAL_PORT} tcp dport >= ${FIRST_EPHEMERAL_PORT}`;

/** True if `port` is ephemeral and `otherPort` is not, which makes `port` the likely client's. */
export function isClientPort(port: number, otherPort: number): boolean {
  return port >= FIRST_EPHEMERAL_PORT && otherPort < FIRST_EPHEMERAL_PORT;
}

/** Returns alternative matches for the TCP segments that a server of this traffic sends. */
export function serverMatches(
  { protocol, ports }: ProtocolPorts,
  ruleId: string,
): readonly string[] {
  const coversTcp = protocol === Protocol.TCP || protocol === Protocol.ANY;
  return coversTcp ? comparedPortMatches("tcp", "th sport", ports, ruleId) : [];
}
