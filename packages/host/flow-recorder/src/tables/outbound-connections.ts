import { isClientPort } from "@ringwall/nftables";
import type { SocketProtocolName } from "@ringwall/wire";

/** An open connection that this host started. */
export interface OutboundConnection {
  readonly protocol: SocketProtocolName;
  readonly localPort: number;
  /** The address after a route's DNAT, as outbound rules see it. */
  readonly destination: string;
  readonly port: number;
}

/** The protocol, then the source address and port of the original direction and of the reply. */
export const CONNTRACK_LINE =
  /^(tcp|udp)\s.*?src=(\S+) dst=\S+ sport=(\d+) .*?src=(\S+) dst=\S+ sport=(\d+)/gm;

/** The client and server ports of DHCPv4 and DHCPv6, which no policy can deny. */
const DHCP_PORTS = new Set(["68 67", "546 547"]);

/**
 * Parses `conntrack -L` output into the connections that this host started from a `local` address.
 * For a TCP connection that predates tracking, conntrack takes the sender of the first tracked packet
 * for the client. The `listening` ports correct that, unless the outbound rules decide the connection anyway.
 */
export function parseOutboundConnections(
  text: string,
  local: ReadonlySet<string>,
  listening: ReadonlySet<number>,
): readonly OutboundConnection[] {
  const found: OutboundConnection[] = [];
  for (const [, name, client = "", from, server = "", to] of text.matchAll(CONNTRACK_LINE)) {
    const protocol = name === "tcp" ? "tcp" : "udp";
    const [clientPort, serverPort] = [Number(from), Number(to)];
    if (local.has(client) === local.has(server)) continue;
    if (local.has(client)) {
      const isSkipped =
        protocol === "tcp"
          ? listening.has(clientPort) && !isClientPort(clientPort, serverPort)
          : DHCP_PORTS.has(`${from} ${to}`);
      if (!isSkipped)
        found.push({ protocol, localPort: clientPort, destination: server, port: serverPort });
    } else if (
      protocol === "tcp" &&
      // A client's port is ephemeral too if this is an inbound connection whose listener has closed.
      isClientPort(serverPort, clientPort) &&
      !listening.has(serverPort)
    ) {
      found.push({ protocol, localPort: serverPort, destination: client, port: clientPort });
    }
  }
  return found;
}
