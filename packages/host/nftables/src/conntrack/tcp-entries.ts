/** Reads single TCP connections from conntrack's listing. */

/** The addresses and ports in the packets that one end of a connection sends, before any NAT. */
export interface Tuple {
  readonly source: string;
  readonly sourcePort: number;
  readonly destination: string;
  readonly destinationPort: number;
}

/** A tracked TCP connection. */
export interface TcpEntry {
  readonly original: Tuple;
  readonly reply: Tuple;
}

const OPEN_ENTRY = /^tcp .*? (?:SYN_RECV|ESTABLISHED|FIN_WAIT|CLOSE_WAIT) /;
const TUPLE = /src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+)/g;

/** Parses a line of `conntrack -L`. Returns undefined unless it is a TCP connection that can carry data. */
export function readOpenTcpEntry(line: string): TcpEntry | undefined {
  if (!OPEN_ENTRY.test(line)) return undefined;
  const [original, reply] = Array.from(
    line.matchAll(TUPLE),
    ([, source = "", destination = "", sourcePort, destinationPort]): Tuple => ({
      source,
      sourcePort: Number(sourcePort),
      destination,
      destinationPort: Number(destinationPort),
    }),
  );
  return original && reply && { original, reply };
}
