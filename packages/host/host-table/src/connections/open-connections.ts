/** Lists a host's open connections in their true direction, which conntrack does not always know. */
import type { AcceptedSocket } from "@ringwall/host-network";
import {
  CONNTRACK_STATUS,
  type Conntrack,
  type ConntrackEntry,
  FIRST_EPHEMERAL_PORT,
  HANDSHAKE_SEEN,
  hasLabel,
  isClientPort,
  L4,
  TCP_STATE,
  type Tuple,
} from "@ringwall/nftables";
import { tupleText } from "../resets/reset-table.ts";

/** `original` has the caller's packets, and `reply` the callee's. */
export interface OpenConnection
  extends Pick<ConntrackEntry, "protocol" | "original" | "reply" | "labels"> {
  /** Undefined for a socket that has been idle since tracking began. */
  readonly entry: ConntrackEntry | undefined;
  /** True if conntrack takes the callee for the caller, or will if the callee sends next. No rule stops it then. */
  readonly isReversed: boolean;
}

/** Lists the open TCP connections at the host's listening ports. */
export type ListSockets = () => Promise<readonly AcceptedSocket[]>;

/** What is known of the host's sockets whose handshake no table has seen. The keys are `tupleText` of what they send. */
interface OlderSockets {
  readonly accepted: Map<string, Tuple>;
  readonly dialled: ReadonlySet<string>;
}

/** Reading all sockets is slow, so it reads them only if there may be new older ones. Calls may overlap. */
export class OpenConnections {
  readonly #conntrack: Conntrack;
  readonly #listSockets: ListSockets | undefined;
  /** Undefined after a time without a table. */
  #older: OlderSockets | undefined;

  /** Without `listSockets`, ports decide which end is the client, as they do for guests. */
  constructor(conntrack: Conntrack, listSockets: ListSockets | undefined) {
    this.#conntrack = conntrack;
    this.#listSockets = listSockets;
  }

  /** Call it when the table may have been missing. */
  forgetSockets(): void {
    this.#older = undefined;
  }

  /** Call it for a connection whose socket is closed. */
  noteClosed({ reply }: OpenConnection): void {
    this.#older?.accepted.delete(tupleText(reply));
  }

  async scan(local: ReadonlySet<string>, visit: (each: OpenConnection) => void): Promise<void> {
    const known = this.#older;
    const accepted = known?.accepted ?? (await this.#readSockets());
    const untracked = new Map(accepted);
    const older = new Map<string, ConntrackEntry>();
    await this.#conntrack.scan({}, (entry) => {
      const { protocol, original, reply } = entry;
      const isTcp = protocol === L4.tcp;
      const hasDirection = !isTcp || hasLabel(entry, HANDSHAKE_SEEN);
      for (const key of isTcp && accepted.size > 0 ? [original, reply].map(tupleText) : []) {
        untracked.delete(key);
        if (hasDirection) accepted.delete(key);
      }
      if (needsNoRule(entry)) return;
      if (hasDirection) return visit(orient(entry, false));
      const own = this.#listSockets && [original, reply].find(({ source }) => local.has(source));
      if (own) older.set(tupleText(own), entry);
      else visit(orient(entry, isClientPort(original.destinationPort, original.sourcePort)));
    });
    // Someone may have flushed conntrack, which then picks up each connection from whichever end sends.
    const isNew = (key: string) => known && !accepted.has(key) && !known.dialled.has(key);
    if (older.keys().some(isNew)) {
      for (const [key, tuple] of await this.#readSockets())
        if (older.has(key)) accepted.set(key, tuple);
    }
    this.#older = { accepted, dialled: new Set(older.keys().filter((key) => !accepted.has(key))) };
    for (const [key, entry] of older) {
      const { source, sourcePort, destinationPort } = entry.original;
      const isToClient = !accepted.has(key) && isClientPort(destinationPort, sourcePort);
      if (!local.has(source)) visit(orient(entry, isToClient));
      // The others are from a privileged client, or from a server that no longer listens. A guess could reset either.
      else if (!isToClient) visit(orient(entry, accepted.has(key)));
    }
    for (const reply of untracked.values()) {
      // Some programs also dial from the port on which they listen.
      if (reply.destinationPort < FIRST_EPHEMERAL_PORT) continue;
      const ends = { original: opposite(reply), reply };
      visit({ protocol: L4.tcp, ...ends, labels: 0, entry: undefined, isReversed: true });
    }
  }

  async #readSockets(): Promise<Map<string, Tuple>> {
    const sockets = (await this.#listSockets?.()) ?? [];
    const sent = sockets.map(({ address, port, source, sourcePort }) =>
      opposite({ source, sourcePort, destination: address, destinationPort: port }),
    );
    return new Map(sent.map((tuple) => [tupleText(tuple), tuple]));
  }
}

/** A new SYN replaces a closed entry, and a conntrack helper admits an expected one, such as FTP's data. */
function needsNoRule({ tcpState, status }: ConntrackEntry): boolean {
  const isClosed = tcpState === TCP_STATE.lastAck || tcpState === TCP_STATE.timeWait;
  return isClosed || (status & CONNTRACK_STATUS.expected) !== 0;
}

/** The labels of a reversed entry describe a call from the callee, such as one that is addressed to this host. */
function orient(entry: ConntrackEntry, isReversed: boolean): OpenConnection {
  const { protocol, original, reply, labels } = entry;
  return isReversed
    ? { protocol, original: reply, reply: original, labels: 0, entry, isReversed }
    : { protocol, original, reply, labels, entry, isReversed };
}

/** Returns the tuple of the answers to these packets. */
function opposite({ source, sourcePort, destination, destinationPort }: Tuple): Tuple {
  return {
    source: destination,
    sourcePort: destinationPort,
    destination: source,
    destinationPort: sourcePort,
  };
}
