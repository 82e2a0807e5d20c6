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
  type Flow,
  familyOf,
  findLabelled,
  HANDSHAKE_SEEN,
  isClientPort,
  listFlows,
  readOpenTcpEntry,
} from "@ringwall/nftables";
import { EnforcementMode, type WorkloadPolicy } from "@ringwall/wire";
import { flowsToCut } from "./nftables-cut.ts";

export interface UnadmittedFlowsDeps {
  readonly nft?: readonly string[] | undefined;
  readonly conntrack: readonly string[];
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
  { nft = ["nft"], conntrack, alwaysAccept, localAddresses, sockets }: UnadmittedFlowsDeps,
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
  const tracked = await listInbound(conntrack);
  const untracked = denied.filter((socket) => !tracked.has(keyOf(socket)));
  if (untracked.length === 0) return [];
  // Some programs also dial from the port on which they listen.
  const wasDialled = await findLabelled(nft, HANDSHAKE_SEEN).catch(() => undefined);
  return untracked.filter(
    ({ address, port, source, sourcePort }) =>
      !wasDialled?.({
        source: address,
        sourcePort: port,
        destination: source,
        destinationPort: sourcePort,
      }),
  );
}

/** Returns a key for the server's socket of each tracked TCP connection. */
async function listInbound(conntrack: readonly string[]): Promise<ReadonlySet<string>> {
  const keys = new Set<string>();
  for (const line of (await listFlows(conntrack, ["-p", "tcp"])).split("\n")) {
    const reply = readOpenTcpEntry(line)?.reply;
    if (reply === undefined) continue;
    const { source: address, sourcePort: port, destination, destinationPort } = reply;
    keys.add(keyOf({ address, port, source: destination, sourcePort: destinationPort }));
  }
  return keys;
}

function keyOf({ address, port, source, sourcePort }: AcceptedSocket): string {
  return `${packetCidr(address)} ${port} ${packetCidr(source)} ${sourcePort}`;
}
