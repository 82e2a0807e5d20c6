/** Finds the inbound flows with ports among conntrack's entries. */
import type { PortProtocolName } from "@ringwall/wire";
import { PORT_L4 } from "../rules/l4-protocol.ts";
import { familyOf } from "../rules/protocol-match.ts";
import { isClientPort } from "../rules/reversed.ts";
import type { ConntrackEntry } from "./entry.ts";

/** An established flow towards this host, as the input chain sees it. */
export interface Flow {
  readonly family: "ip" | "ip6";
  readonly protocol: PortProtocolName;
  readonly source: string;
  readonly sourcePort: number;
  readonly port: number;
  /** The port that the caller dialled, if this host redirected the flow from there to `port`. */
  readonly dialledPort?: number;
}

const PORT_PROTOCOLS = new Map<number, PortProtocolName>(
  (["tcp", "udp", "sctp"] as const).map((name) => [PORT_L4[name], name]),
);

/**
 * Returns an entry's flow if that is inbound to a `local` address. It has its original source and the
 * port after NAT, or the dialled port if it is forwarded to another machine.
 *
 * A connection that predates tracking looks outbound if this host sent the first tracked packet. A
 * TCP flow from a `listening` port is therefore treated as inbound, and one to a client's port that is
 * not listening as outbound.
 */
export function inboundFlowOf(
  entry: ConntrackEntry,
  local: ReadonlySet<string>,
  listening?: ReadonlySet<number>,
): Flow | undefined {
  const protocol = PORT_PROTOCOLS.get(entry.protocol);
  if (protocol === undefined) return undefined;
  const { source, sourcePort, destination: called, destinationPort: dialledPort } = entry.original;
  const { source: here, sourcePort: port } = entry.reply;
  const flow: Flow = { family: familyOf(source), protocol, source, sourcePort, port };
  if (local.has(source)) {
    const isReversed = protocol === "tcp" && !local.has(here) && listening?.has(sourcePort);
    return isReversed ? { ...flow, source: here, sourcePort: port, port: sourcePort } : undefined;
  }
  if (!local.has(here)) return local.has(called) ? { ...flow, port: dialledPort } : undefined;
  if (local.has(called) && dialledPort !== port) return { ...flow, dialledPort };
  const isUnserved = protocol === "tcp" && listening?.has(port) === false;
  return isUnserved && isClientPort(port, sourcePort) ? undefined : flow;
}
