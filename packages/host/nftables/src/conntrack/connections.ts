/** Describes tracked connections by their real ends. */
import type { Conntrack } from "./conntrack.ts";
import type { ConntrackEntry } from "./entry.ts";
import type { ConntrackFilter } from "./requests.ts";

/** The connections from one caller to one destination, from any source port. */
export interface Connection {
  /** The IP protocol number. */
  readonly protocol: number;
  readonly caller: string;
  /** The destination before NAT. */
  readonly dialled: string;
  readonly dialledPort: number;
  /** The destination after NAT. */
  readonly callee: string;
  /** Both ports are 0 for a protocol without ports. */
  readonly port: number;
}

const GRE = 47;

export function connectionOf({
  protocol,
  original,
  reply,
}: Pick<ConntrackEntry, "protocol" | "original" | "reply">): Connection {
  return {
    protocol,
    caller: original.source,
    dialled: original.destination,
    dialledPort: protocol === GRE ? 0 : original.destinationPort,
    callee: reply.source,
    port: protocol === GRE ? 0 : reply.sourcePort,
  };
}

/** Returns a text that only equal connections share. */
export function connectionKey(each: Connection): string {
  return `${each.protocol} ${each.caller} ${each.dialled} ${each.dialledPort} ${each.callee} ${each.port}`;
}

/** Lists the distinct connections. It keeps no entries, because collecting so many would cause long pauses. */
export async function listConnections(
  conntrack: Conntrack,
  filter: ConntrackFilter = {},
): Promise<Connection[]> {
  const found = new Map<string, Connection>();
  await conntrack.scan(filter, (entry) => {
    const connection = connectionOf(entry);
    const key = connectionKey(connection);
    if (!found.has(key)) found.set(key, connection);
  });
  return [...found.values()];
}

/** Lists the entries of any number of connections at once. */
export async function listEntriesOf(
  conntrack: Conntrack,
  connections: readonly Connection[],
): Promise<ConntrackEntry[]> {
  const protocol = connections[0]?.protocol;
  if (protocol === undefined) return [];
  const filter = connections.every((each) => each.protocol === protocol) ? { protocol } : {};
  const keys = new Set(connections.map(connectionKey));
  return conntrack.list(filter, (entry) => keys.has(connectionKey(connectionOf(entry))));
}
