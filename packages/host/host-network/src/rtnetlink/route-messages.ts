/** The messages about routes. The numbers are from linux/rtnetlink.h. */
import {
  type Attributes,
  align,
  attributesOf,
  encodeMessage,
  FLAG,
  HEADER_BYTES,
  readAddress,
  readAttributes,
} from "@ringwall/netlink";
import { type Dump, FAMILY, MESSAGE } from "./dump.ts";

/** `struct rtmsg`. */
const HEADER = { bytes: 12, length: 1, table: 4, protocol: 5, type: 7, flags: 8 } as const;
/** `struct rtnexthop`, which starts with its length. */
const HOP = { bytes: 8, link: 4 } as const;
const RTA = {
  target: 1,
  link: 4,
  gateway: 5,
  multipath: 9,
  table: 15,
  via: 18,
  nextHop: 30,
} as const;
const RTN_UNICAST = 1;
const RTPROT_RA = 9;
/** Marks an exception that a redirect or a path's MTU has caused. */
const RTM_F_CLONED = 0x200;

export const MAIN_TABLE = 254;

/** One next hop of a unicast route. */
export interface Route {
  readonly table: number;
  /** With its length. A default route has `0.0.0.0/0` or `::/0`. */
  readonly prefix: string;
  /** The index of the link. */
  readonly link: number;
  readonly hasGateway: boolean;
  /** Undefined also for an IPv4 route through an IPv6 gateway. */
  readonly gateway: string | undefined;
  /** True if it comes from a router advertisement, which a guest could send. */
  readonly isAdvertised: boolean;
  /** The id of its next-hop object, if the kernel has left that unexpanded. The link is then 0. */
  readonly nextHop?: number;
}

/** Returns the dump of one family's routes, in the main table or in all. */
export function routeDump(family: "ipv4" | "ipv6", tables: "main" | "all"): Dump<Route> {
  const header = Buffer.alloc(HEADER.bytes);
  header.writeUInt8(FAMILY[family]);
  if (tables === "main") header.writeUInt8(MAIN_TABLE, HEADER.table);
  const isWanted = ({ table }: Route): boolean => tables === "all" || table === MAIN_TABLE;
  return {
    request: encodeMessage(MESSAGE.getRoute, FLAG.dump, [header]),
    type: MESSAGE.newRoute,
    // A kernel without IPv6 answers with the routes of all other families.
    decode: (message) =>
      message.readUInt8(HEADER_BYTES) === FAMILY[family]
        ? decodeRoute(message).filter(isWanted)
        : [],
    keyOf: ({ table, prefix, link, gateway }) => `${table} ${prefix} ${link} ${gateway}`,
  };
}

function decodeRoute(message: Buffer): Route[] {
  const field = (at: number): number => message.readUInt8(HEADER_BYTES + at);
  const flags = message.readUInt32LE(HEADER_BYTES + HEADER.flags);
  if (field(HEADER.type) !== RTN_UNICAST || (flags & RTM_F_CLONED) !== 0) return [];
  const attributes = attributesOf(message, HEADER.bytes);
  const bytes = field(0) === FAMILY.ipv4 ? 4 : 16;
  const target = attributes[RTA.target] ?? Buffer.alloc(bytes);
  const length = field(HEADER.length);
  if (target.length !== bytes || length > 8 * bytes)
    throw new RangeError(`a route's prefix has ${target.length} bytes and the length ${length}`);
  const prefix = `${readAddress(target)}/${length}`;
  const table = attributes[RTA.table]?.readUInt32LE() ?? field(HEADER.table);
  const isAdvertised = field(HEADER.protocol) === RTPROT_RA;
  const hops = hopsOf(attributes);
  const nextHop = attributes[RTA.nextHop]?.readUInt32LE();
  if (hops.length === 0 && nextHop !== undefined)
    return [
      { table, prefix, link: 0, hasGateway: false, gateway: undefined, isAdvertised, nextHop },
    ];
  return hops.map(([link, hop]) => {
    const gateway = hop[RTA.gateway];
    const hasGateway = gateway !== undefined || hop[RTA.via] !== undefined;
    return {
      table,
      prefix,
      link,
      hasGateway,
      gateway: gateway && readAddress(gateway),
      isAdvertised,
    };
  });
}

/** The kernel expands a next-hop object into these attributes, unless net.ipv4.nexthop_compat_mode is 0. */
function hopsOf(attributes: Attributes): [link: number, hop: Attributes][] {
  const paths = attributes[RTA.multipath];
  if (paths === undefined) {
    const link = attributes[RTA.link]?.readUInt32LE();
    return link === undefined ? [] : [[link, attributes]];
  }
  const hops: [number, Attributes][] = [];
  for (let at = 0; at < paths.length;) {
    const length = paths.readUInt16LE(at);
    if (length < HOP.bytes || at + length > paths.length)
      throw new RangeError(`a next hop of ${length} bytes has room for ${paths.length - at}`);
    const hop = readAttributes(paths.subarray(at + HOP.bytes, at + length));
    hops.push([paths.readInt32LE(at + HOP.link), hop]);
    at += align(length);
  }
  return hops;
}
