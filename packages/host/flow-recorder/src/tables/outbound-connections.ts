import { type ConntrackEntry, isClientPort, L4 } from "@ringwall/nftables";
import type { SocketProtocolName } from "@ringwall/wire";

/** An open connection that this host started. */
export interface OutboundConnection {
  readonly protocol: SocketProtocolName;
  readonly localPort: number;
  /** The address after a route's DNAT, as outbound rules see it. */
  readonly destination: string;
  readonly port: number;
}

/** The client and server ports of DHCPv4 and DHCPv6, which no policy can deny. */
const DHCP_PORTS = new Set(["68 67", "546 547"]);

/**
 * Returns the connection of a TCP or UDP entry, if this host started it from a `local` address.
 * For a TCP connection that predates tracking, conntrack takes the sender of the first tracked packet
 * for the client. The `listening` ports correct that, unless the outbound rules decide the connection anyway.
 */
export function outboundConnectionOf(
  { protocol: number, original, reply }: Pick<ConntrackEntry, "protocol" | "original" | "reply">,
  local: ReadonlySet<string>,
  listening: ReadonlySet<number>,
): OutboundConnection | undefined {
  const protocol = number === L4.tcp ? "tcp" : "udp";
  const { source: client, sourcePort: clientPort } = original;
  const { source: server, sourcePort: serverPort } = reply;
  if (local.has(client) === local.has(server)) return undefined;
  if (local.has(client)) {
    const isSkipped =
      protocol === "tcp"
        ? listening.has(clientPort) && !isClientPort(clientPort, serverPort)
        : DHCP_PORTS.has(`${clientPort} ${serverPort}`);
    if (isSkipped) return undefined;
    return { protocol, localPort: clientPort, destination: server, port: serverPort };
  }
  // A client's port is ephemeral too if this is an inbound connection whose listener has closed.
  const isReversed =
    protocol === "tcp" && isClientPort(serverPort, clientPort) && !listening.has(serverPort);
  if (!isReversed) return undefined;
  return { protocol, localPort: serverPort, destination: client, port: clientPort };
}
