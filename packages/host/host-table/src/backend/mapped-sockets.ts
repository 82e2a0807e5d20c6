import { AgentError } from "@ringwall/basics";
import {
  type AlwaysAccept,
  type Conntrack,
  familyOf,
  L4,
  listConnections,
  listEntriesOf,
} from "@ringwall/nftables";
import type { WorkloadPolicy } from "@ringwall/wire";
import { flowsToCut } from "./nftables-cut.ts";
import type { OwnHostCalls } from "./own-host-calls.ts";

/**
 * Deletes the entries of guests' UDP sockets that have picked this host on a mapped port, if `policy` denies
 * that port. The rules evaluate each datagram of a direct call until one is answered, but only the first of
 * such a socket (host-table/mapped-calls.ts). Returns the reason if it fails.
 */
export async function endDeniedSockets(
  conntrack: Conntrack,
  calls: OwnHostCalls | undefined,
  policy: WorkloadPolicy,
  alwaysAccept: readonly AlwaysAccept[],
): Promise<string | undefined> {
  if (!calls?.mapsUdp) return undefined;
  try {
    const mapped = (await listConnections(conntrack, { protocol: L4.udp })).flatMap((each) => {
      const port = calls.portOf(each);
      if (port === undefined || port === each.dialledPort) return [];
      const source = each.caller;
      const family = familyOf(source);
      return { family, protocol: "udp" as const, source, sourcePort: 0, port, connection: each };
    });
    const denied = flowsToCut(policy, alwaysAccept, mapped).map(({ connection }) => connection);
    await conntrack.delete(await listEntriesOf(conntrack, denied));
    return undefined;
  } catch (thrown) {
    if (!(thrown instanceof AgentError)) throw thrown;
    return `guests' UDP sockets may keep a port that is now denied: ${thrown.message}`;
  }
}
