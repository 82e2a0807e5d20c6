/**
 * Reads conntrack labels, which `conntrack` prints only if a system file names them. The numbers are from
 * linux/netfilter/nfnetlink_conntrack.h.
 */
import { packetCidr } from "@ringwall/addresses";
import type { Tuple } from "../conntrack/tcp-entries.ts";
import type { ConntrackLabel } from "../rules/conntrack-labels.ts";
import { L4 } from "../rules/l4-protocol.ts";
import { attributesOf, readAttributes } from "./relay-messages.ts";
import { withDumps } from "./relay-requests.ts";

const GET_CONNECTIONS = 0x101;
const ALL_FAMILIES = 0;
const ENTRY = { original: 1, labels: 22 } as const;
const TUPLE = { addresses: 1, protocol: 2 } as const;
const ADDRESSES = { source4: 1, destination4: 2, source6: 3, destination6: 4 } as const;
const PROTOCOL = { number: 1, sourcePort: 2, destinationPort: 3 } as const;

/**
 * Lists the TCP connections that have a label, and returns a test for a connection's original tuple.
 * Returns undefined if this host cannot open a netlink socket.
 */
export async function findLabelled(
  nft: readonly string[],
  { bit }: ConntrackLabel,
): Promise<((original: Tuple) => boolean) | undefined> {
  const dumped = await withDumps(nft, (dump) => dump(GET_CONNECTIONS, ALL_FAMILIES, []));
  if (dumped === undefined) return undefined;
  const keys = new Set<string>();
  for (const message of dumped.result) {
    const entry = attributesOf(message);
    const hasLabel = ((entry[ENTRY.labels]?.[bit >> 3] ?? 0) & (1 << (bit & 7))) !== 0;
    const original = hasLabel ? readTcpTuple(entry[ENTRY.original]) : undefined;
    if (original !== undefined) keys.add(keyOf(original));
  }
  return (original) => keys.has(keyOf(original));
}

function readTcpTuple(nested: Buffer | undefined): Tuple | undefined {
  const tuple = readAttributes(nested);
  const addresses = readAttributes(tuple[TUPLE.addresses]);
  const protocol = readAttributes(tuple[TUPLE.protocol]);
  if (protocol[PROTOCOL.number]?.[0] !== L4.tcp) return undefined;
  const address = (v4: number, v6: number): string =>
    addresses[v4]?.join(".") ?? addresses[v6]?.toString("hex").match(/.{4}/g)?.join(":") ?? "";
  return {
    source: address(ADDRESSES.source4, ADDRESSES.source6),
    sourcePort: protocol[PROTOCOL.sourcePort]?.readUInt16BE() ?? 0,
    destination: address(ADDRESSES.destination4, ADDRESSES.destination6),
    destinationPort: protocol[PROTOCOL.destinationPort]?.readUInt16BE() ?? 0,
  };
}

function keyOf({ source, sourcePort, destination, destinationPort }: Tuple): string {
  return `${packetCidr(source)} ${sourcePort} ${packetCidr(destination)} ${destinationPort}`;
}
