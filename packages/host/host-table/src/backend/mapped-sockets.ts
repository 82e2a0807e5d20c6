import { AgentError } from "@ringwall/basics";
import {
  type AlwaysAccept,
  type Flow,
  familyOf,
  forgetConnections,
  listFlows,
  readConnections,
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
  conntrack: readonly string[],
  calls: OwnHostCalls | undefined,
  policy: WorkloadPolicy,
  alwaysAccept: readonly AlwaysAccept[],
): Promise<string | undefined> {
  if (!calls?.mapsUdp) return undefined;
  try {
    for (const each of readConnections(await listFlows(conntrack, ["-p", "udp"]))) {
      const port = calls.portOf(each);
      if (port === undefined || port === each.dialledPort) continue;
      const source = each.caller;
      const flow: Flow = { family: familyOf(source), protocol: "udp", source, sourcePort: 0, port };
      if (flowsToCut(policy, alwaysAccept, [flow]).length > 0)
        await forgetConnections(conntrack, each);
    }
    return undefined;
  } catch (thrown) {
    if (!(thrown instanceof AgentError)) throw thrown;
    return `guests' UDP sockets may keep a port that is now denied: ${thrown.message}`;
  }
}
