/** The messages about addresses. The numbers are from linux/if_addr.h. */
import {
  attributesOf,
  encodeAttribute,
  encodeMessage,
  FLAG,
  HEADER_BYTES,
  readAddress,
} from "@ringwall/netlink";
import { type Dump, encodeWords, isIpFamily, MESSAGE } from "./dump.ts";

/** `struct ifaddrmsg`. */
const HEADER = { bytes: 8, length: 1, scope: 3, index: 4 } as const;
const IFA = { address: 1, local: 2, targetNetns: 10 } as const;
const GLOBAL_SCOPE = 0;

export interface AddressMessage {
  /** The index of its link. */
  readonly link: number;
  readonly address: string;
  readonly length: number;
  readonly isGlobal: boolean;
}

export const ADDRESS_DUMP: Dump<AddressMessage> = {
  request: encodeMessage(MESSAGE.getAddress, FLAG.dump, [Buffer.alloc(HEADER.bytes)]),
  type: MESSAGE.newAddress,
  decode: decodeAddress,
  keyOf: ({ link, address, length }) => `${link} ${address}/${length}`,
};

/** Returns the dump of another namespace's addresses. It needs CAP_NET_ADMIN. */
export function addressDumpOf(netnsId: number): Dump<AddressMessage> {
  const target = encodeAttribute(IFA.targetNetns, encodeWords(netnsId));
  const request = encodeMessage(MESSAGE.getAddress, FLAG.dump, [
    Buffer.alloc(HEADER.bytes),
    target,
  ]);
  return { ...ADDRESS_DUMP, request };
}

function decodeAddress(message: Buffer): AddressMessage[] {
  if (!isIpFamily(message.readUInt8(HEADER_BYTES))) return [];
  const attributes = attributesOf(message, HEADER.bytes);
  // With both attributes, IFA_ADDRESS is the peer's.
  const address = attributes[IFA.local] ?? attributes[IFA.address];
  if (address === undefined) return [];
  return [
    {
      link: message.readUInt32LE(HEADER_BYTES + HEADER.index),
      address: readAddress(address),
      length: message.readUInt8(HEADER_BYTES + HEADER.length),
      isGlobal: message.readUInt8(HEADER_BYTES + HEADER.scope) === GLOBAL_SCOPE,
    },
  ];
}
