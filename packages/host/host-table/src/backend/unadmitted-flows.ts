/**
 * Finds denied TCP connections that began while the host's rules were missing, and that the restored
 * rules would not stop.
 *
 * The rules evaluate each packet of a connection that they never admitted, but only if conntrack knows
 * its caller. Without any table, the kernel tracks nothing. If the server then sends first, conntrack
 * takes the connection for an outbound one, and the caller's packets pass as replies.
 */
import { packetCidr } from "@ringwall/addresses";
import type { AcceptedSocket } from "@ringwall/flow-recorder";
import {
  type AlwaysAccept,
  type Conntrack,
  type Flow,
  familyOf,
  HANDSHAKE_SEEN,
  hasLabel,
  isClientPort,
  isOpenTcp,
  L4,
  type Tuple,
} from "@ringwall/nftables";
import { EnforcementMode, type WorkloadPolicy } from "@ringwall/wire";
import { flowsToCut } from "./nftables-cut.ts";

export interface UnadmittedFlowsDeps {
  readonly conntrack: Conntrack;
  readonly alwaysAccept: readonly AlwaysAccept[];
  readonly localAddresses: () => readonly string[];
  /** Lists the host's sockets. Without it, no such connection is found. */
  readonly sockets?: (() => Promise<readonly AcceptedSocket[]>) | undefined;
}

/**
 * Returns the denied connections to the host's own sockets that conntrack does not track as inbound.
 * Rejects with `backend-unavailable` if some socket is denied and conntrack cannot be listed.
 */
export async function findUnadmittedFlows(
  policy: WorkloadPolicy,
  { conntrack, alwaysAccept, localAddresses, sockets }: UnadmittedFlowsDeps,
): Promise<readonly Flow[]> {
  if (policy.mode !== EnforcementMode.ENFORCED || sockets === undefined) return [];
  const local = new Set(localAddresses().map(packetCidr));
  const isLocal = (address: string): boolean =>
    address.startsWith("127.") || local.has(packetCidr(address));
  const inbound = (await sockets())
    .filter(({ address, source }) => isLocal(address) && !isLocal(source))
    .filter(({ port, sourcePort }) => isClientPort(sourcePort, port))
    .map((socket) => ({ ...socket, family: familyOf(socket.source), protocol: "tcp" as const }));
  const denied = flowsToCut(policy, alwaysAccept, inbound);
  if (denied.length === 0) return [];
  const untracked = new Map(
    denied.map((each) => [keyOf(each.address, each.port, each.source, each.sourcePort), each]),
  );
  const ports = new Set(denied.map(({ port }) => port));
  const spare = ({ source, sourcePort, destination, destinationPort }: Tuple): void => {
    if (ports.has(sourcePort))
      untracked.delete(keyOf(source, sourcePort, destination, destinationPort));
  };
  await conntrack.scan({ protocol: L4.tcp }, (entry) => {
    if (isOpenTcp(entry)) spare(entry.reply);
    // Some programs also dial from the port on which they listen.
    if (hasLabel(entry, HANDSHAKE_SEEN)) spare(entry.original);
  });
  return [...untracked.values()];
}

function keyOf(address: string, port: number, peer: string, peerPort: number): string {
  return `${packetCidr(address)} ${port} ${packetCidr(peer)} ${peerPort}`;
}
