/** The messages about neighbours and forwarding entries. The numbers are from linux/neighbour.h. */
import {
  attributesOf,
  encodeAttribute,
  encodeMessage,
  FLAG,
  HEADER_BYTES,
  readAddress,
} from "@ringwall/netlink";
import { type Dump, FAMILY, isIpFamily, MESSAGE } from "./dump.ts";

/** `struct ndmsg`. */
const HEADER = { bytes: 12, link: 4, state: 8, flags: 10 } as const;
const NDA = { address: 1, mac: 2 } as const;
const NUD = { noArp: 0x40, permanent: 0x80 } as const;
const NTF_USE = 0x1;

/** An entry of the ARP table, or of its IPv6 counterpart. */
export interface Neighbour {
  /** The index of its link. */
  readonly link: number;
  readonly address: string;
  /** Undefined while the address is not resolved. */
  readonly mac: string | undefined;
  /** True if the kernel never resolves it. */
  readonly isStatic: boolean;
}

/** An entry in the forwarding database of a bridge or a VXLAN device. */
export interface ForwardingEntry {
  /** The index of the bridge port or the VXLAN device. */
  readonly link: number;
  readonly mac: string | undefined;
  /** The address to which a VXLAN device sends the frames. */
  readonly remote: string | undefined;
  /** True if a frame from this address has made the entry. */
  readonly isLearned: boolean;
}

export const NEIGHBOUR_DUMP: Dump<Neighbour> = {
  request: encodeMessage(MESSAGE.getNeighbour, FLAG.dump, [headerOf(FAMILY.any, 0)]),
  type: MESSAGE.newNeighbour,
  decode: (message) => {
    if (!isIpFamily(message.readUInt8(HEADER_BYTES))) return [];
    const { link, mac, address, isStatic } = decodeEntry(message);
    return address === undefined ? [] : [{ link, address, mac, isStatic }];
  },
  keyOf: ({ link, address }) => `${link} ${address}`,
};

/** Returns the dump of the forwarding entries of the link with this index, or of all links. */
export function forwardingDump(index: number | undefined): Dump<ForwardingEntry> {
  return {
    request: encodeMessage(MESSAGE.getNeighbour, FLAG.dump, [headerOf(FAMILY.bridge, index ?? 0)]),
    type: MESSAGE.newNeighbour,
    decode: (message) => {
      const { link, mac, address: remote, isStatic } = decodeEntry(message);
      const entry = { link, mac, remote, isLearned: !isStatic };
      return index === undefined || link === index ? [entry] : [];
    },
    keyOf: ({ link, mac, remote }) => `${link} ${mac} ${remote}`,
  };
}

/** Returns the requests that reset a neighbour's entry to NUD_NONE, and then resolve it again. */
export function encodeSolicitation(link: number, address: Buffer): Buffer[] {
  const family = address.length === 4 ? FAMILY.ipv4 : FAMILY.ipv6;
  return [0, NTF_USE].map((flags) =>
    encodeMessage(MESSAGE.newNeighbour, FLAG.create | FLAG.replace, [
      headerOf(family, link, flags),
      encodeAttribute(NDA.address, address),
    ]),
  );
}

function headerOf(family: number, link: number, flags = 0): Buffer {
  const header = Buffer.alloc(HEADER.bytes);
  header.writeUInt8(family);
  header.writeInt32LE(link, HEADER.link);
  header.writeUInt8(flags, HEADER.flags);
  return header;
}

function decodeEntry(
  message: Buffer,
): Omit<Neighbour, "address"> & { address: string | undefined } {
  const attributes = attributesOf(message, HEADER.bytes);
  const address = attributes[NDA.address];
  const state = message.readUInt16LE(HEADER_BYTES + HEADER.state);
  return {
    isStatic: (state & (NUD.noArp | NUD.permanent)) !== 0,
    link: message.readInt32LE(HEADER_BYTES + HEADER.link),
    mac: attributes[NDA.mac]?.toString("hex").match(/../g)?.join(":"),
    address: address && readAddress(address),
  };
}
