/** Makes the kernel apply its rules to the packets of denied connections again. */
import {
  ADDRESSED,
  type Conntrack,
  type ConntrackEntry,
  DIRECT_CALL,
  DIRECTIONS,
  GUEST_LABELS,
  HOST_LABELS,
  hasLabel,
  isRedirected,
  OWN_ENDPOINT_LABELS,
  SETTLED_LABELS,
} from "@ringwall/nftables";
import type { Checker } from "./connection-rules.ts";
import { type Denial, findDeniedBothWays } from "./find-denied.ts";
import type { OpenConnection } from "./open-connections.ts";

/**
 * Afterwards, each packet passes only if its sender may open such a connection. An entry loses the labels that
 * admit the caller's packets. It is deleted only if the callee may not send either, because the callee's next
 * packet would otherwise open a connection on which the caller's count as replies.
 */
export async function stopConnections(
  conntrack: Conntrack,
  denials: readonly Denial[],
  rules: Checker,
  isClosed: (denial: Denial) => boolean = () => false,
): Promise<void> {
  const sure = denials.filter(({ isSure }) => isSure);
  const deleted = findDeniedBothWays(
    sure.filter((each) => !isClosed(each)).map(({ connection }) => connection),
    rules,
  );
  for (const each of sure) if (isClosed(each) || skipsRules(each)) deleted.add(each.connection);
  for (const { connection, needsNewEntry } of denials) if (needsNewEntry) deleted.add(connection);
  await conntrack.delete(entriesOf([...deleted]));
  for (const direction of DIRECTIONS) {
    const kept = denials.filter(
      ({ connection, filter }) => filter.direction === direction && !deleted.has(connection),
    );
    const labels =
      kept[0]?.filter.workload === "host"
        ? [HOST_LABELS[direction]]
        : [GUEST_LABELS[direction], SETTLED_LABELS[direction]];
    await conntrack.unlabel(entriesOf(kept.map(({ connection }) => connection)), labels);
  }
}

/** True if the host's rules cannot decide the connection's later packets, whatever its labels are. */
function skipsRules({ connection: { entry }, filter }: Denial): boolean {
  if (entry === undefined || filter.workload !== "host" || filter.direction !== "inbound")
    return false;
  // Only a new connection gets the label of a direct call.
  if (filter.isDirect) return !hasLabel(entry, DIRECT_CALL);
  // They see the endpoint's port only in the first packet of a mapped call.
  if (hasLabel(entry, OWN_ENDPOINT_LABELS.mapped)) return true;
  // Only a table that saw the first packet knows that a translated connection has dialled this host.
  return isRedirected(entry) && !hasLabel(entry, ADDRESSED);
}

function entriesOf(connections: readonly OpenConnection[]): ConntrackEntry[] {
  return connections.flatMap(({ entry }) => entry ?? []);
}
