/** Encodes the requests that net/netfilter/nf_conntrack_netlink.c handles. */
import {
  encodeAddress,
  encodeAttribute,
  encodeNetfilterMessage,
  encodeNumbers,
  FLAG,
} from "@ringwall/netlink";
import type { ConntrackLabel } from "../rules/conntrack-labels.ts";
import { familyOf } from "../rules/protocol-match.ts";
import {
  ADDRESSES,
  ENTRY,
  FAMILY,
  FILTER,
  FILTER_BY_PROTOCOL,
  MESSAGE,
  PROTOCOL,
  TUPLE,
} from "./attributes.ts";
import type { ConntrackEntry } from "./entry.ts";

/**
 * The entries to list. It has no addresses, because many kernels invert their filter for those of IPv6:
 * see `ctnetlink_filter_match_tuple`.
 */
export interface ConntrackFilter {
  /** The IP protocol number. Default: any. */
  readonly protocol?: number;
  /** The bits of `CONNTRACK_STATUS` that must all be set. Default: none. */
  readonly status?: number;
}

const LABEL_BYTES = 16;

/** Returns the dumps that have a filter's entries. They may have more: Linux 5.10 ignores the status. */
export function encodeDumps({ protocol, status }: ConntrackFilter): Buffer[] {
  const byStatus = status
    ? [ENTRY.status, ENTRY.statusMask].map((type) => encodeAttribute(type, encodeNumbers(status)))
    : [];
  const dump = (family: number, attributes: readonly Buffer[]): Buffer =>
    encodeNetfilterMessage({ type: MESSAGE.get, flags: FLAG.dump, family }, attributes);
  if (protocol === undefined) return [dump(FAMILY.any, byStatus)];
  const number = encodeAttribute(PROTOCOL.number, Buffer.of(protocol));
  // Unlike the other values, the flags are in the host's byte order.
  const flags = encodeAttribute(FILTER.originalFlags, encodeNumbers(FILTER_BY_PROTOCOL).reverse());
  const byProtocol = [
    encodeAttribute(ENTRY.original, [encodeAttribute(TUPLE.protocol, [number])]),
    encodeAttribute(ENTRY.filter, [flags]),
  ];
  // The kernel takes a tuple only together with its family.
  return [FAMILY.ip, FAMILY.ip6].map((family) => dump(family, [...byStatus, ...byProtocol]));
}

export function encodeDeletion(entry: ConntrackEntry): Buffer {
  return encodeChange(MESSAGE.delete, entry, [encodeAttribute(ENTRY.id, encodeNumbers(entry.id))]);
}

/** The kernel ignores the id in an update, so this names the entry by its tuple and zone alone. */
export function encodeUnlabelling(
  entry: ConntrackEntry,
  labels: readonly ConntrackLabel[],
): Buffer {
  const mask = Buffer.alloc(LABEL_BYTES);
  for (const { bit } of labels) mask[bit >> 3] = (mask[bit >> 3] ?? 0) | (1 << (bit & 7));
  return encodeChange(MESSAGE.entry, entry, [
    encodeAttribute(ENTRY.labels, Buffer.alloc(LABEL_BYTES)),
    encodeAttribute(ENTRY.labelMask, mask),
  ]);
}

/** Every change has a tuple. A deletion without one would flush the whole table. */
function encodeChange(type: number, entry: ConntrackEntry, attributes: readonly Buffer[]): Buffer {
  const family = familyOf(entry.original.source);
  return encodeNetfilterMessage({ type, family: FAMILY[family] }, [
    encodeAttribute(ENTRY.original, encodeOriginal(entry, family === "ip")),
    // A kernel without zones refuses the attribute.
    ...(entry.zone === 0 ? [] : [encodeShort(ENTRY.zone, entry.zone)]),
    ...attributes,
  ]);
}

function encodeOriginal({ protocol, original, icmp }: ConntrackEntry, isIpv4: boolean): Buffer[] {
  const ends = [
    encodeEnd(isIpv4 ? ADDRESSES.source4 : ADDRESSES.source6, original.source),
    encodeEnd(isIpv4 ? ADDRESSES.destination4 : ADDRESSES.destination6, original.destination),
  ];
  // The kernel ignores the ports of a protocol that has none.
  const ports = icmp
    ? [
        encodeShort(isIpv4 ? PROTOCOL.icmpId : PROTOCOL.icmp6Id, icmp.id),
        encodeAttribute(isIpv4 ? PROTOCOL.icmpType : PROTOCOL.icmp6Type, Buffer.of(icmp.type)),
        encodeAttribute(isIpv4 ? PROTOCOL.icmpCode : PROTOCOL.icmp6Code, Buffer.of(icmp.code)),
      ]
    : [
        encodeShort(PROTOCOL.sourcePort, original.sourcePort),
        encodeShort(PROTOCOL.destinationPort, original.destinationPort),
      ];
  const number = encodeAttribute(PROTOCOL.number, Buffer.of(protocol));
  return [
    encodeAttribute(TUPLE.addresses, ends),
    encodeAttribute(TUPLE.protocol, [number, ...ports]),
  ];
}

function encodeEnd(type: number, address: string): Buffer {
  const bytes = encodeAddress(address);
  if (bytes === undefined) throw new RangeError(`"${address}" is no IP address`);
  return encodeAttribute(type, bytes);
}

function encodeShort(type: number, value: number): Buffer {
  return encodeAttribute(type, Buffer.of(value >> 8, value & 0xff));
}
