/** The messages about next-hop objects. The numbers are from linux/nexthop.h. */
import { attributesOf, encodeMessage, FLAG, readAddress } from "@ringwall/netlink";
import { type Dump, MESSAGE } from "./dump.ts";

/** The sizes of `struct nhmsg` and of `struct nexthop_grp`, which starts with an id. */
const [HEADER_BYTES, MEMBER_BYTES] = [8, 8];
const NHA = { id: 1, group: 2, link: 5, gateway: 6 } as const;

export interface NextHop {
  readonly id: number;
  /** The ids of a group's members. Empty for a single hop. */
  readonly members: readonly number[];
  /** Undefined for a group or a blackhole. */
  readonly link: number | undefined;
  readonly gateway: string | undefined;
}

export const NEXT_HOP_DUMP: Dump<NextHop> = {
  request: encodeMessage(MESSAGE.getNextHop, FLAG.dump, [Buffer.alloc(HEADER_BYTES)]),
  type: MESSAGE.newNextHop,
  decode(message) {
    const attributes = attributesOf(message, HEADER_BYTES);
    const [group = Buffer.alloc(0), gateway] = [attributes[NHA.group], attributes[NHA.gateway]];
    const members: number[] = [];
    for (let at = 0; at < group.length; at += MEMBER_BYTES) members.push(group.readUInt32LE(at));
    const id = attributes[NHA.id]?.readUInt32LE() ?? 0;
    const link = attributes[NHA.link]?.readUInt32LE();
    return [{ id, members, link, gateway: gateway && readAddress(gateway) }];
  },
  keyOf: ({ id }) => id,
};
