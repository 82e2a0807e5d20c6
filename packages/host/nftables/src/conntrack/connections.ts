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

export interface TrackedConnection extends Connection {
  readonly entries: readonly ConntrackEntry[];
}

const GRE = 47;

export function connectionOf({ protocol, original, reply }: ConntrackEntry): Connection {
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

/** Lists the distinct connections, so that a caller can decide once for all entries of each. */
export async function listConnections(
  conntrack: Conntrack,
  filter: ConntrackFilter = {},
): Promise<TrackedConnection[]> {
  const found = new Map<string, Connection & { entries: ConntrackEntry[] }>();
  await conntrack.scan(filter, (entry) => {
    const connection = connectionOf(entry);
    const key = connectionKey(connection);
    const known = found.get(key);
    if (known === undefined) found.set(key, { ...connection, entries: [entry] });
    else known.entries.push(entry);
  });
  return [...found.values()];
}
