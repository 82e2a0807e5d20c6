/** The messages about links. The numbers are from linux/if_link.h, if_tunnel.h, if_bridge.h and if.h. */
import {
  type Attributes,
  attributesOf,
  encodeAttribute,
  encodeMessage,
  FLAG,
  HEADER_BYTES,
  readAddress,
  readAttributes,
  readString,
} from "@ringwall/netlink";
import { type Dump, encodeWords, MESSAGE } from "./dump.ts";

/** `struct ifinfomsg`. */
const HEADER = { bytes: 16, index: 4, flags: 8 } as const;
const IFF = { up: 0x1, lowerUp: 0x1_0000 } as const;
const IFLA = { name: 3, master: 10, info: 18, mask: 29, promiscuity: 30, peerNetns: 37 } as const;
const INFO = { kind: 1, data: 2, portKind: 4, portData: 5 } as const;
const BRIDGE = { callsIptables: 36, callsIp6tables: 37, options: 46 } as const;
/** The bit of BR_BOOLOPT_NO_LL_LEARN. */
const NO_LINK_LOCAL_LEARNING = 0x1;
/** IFLA_BRPORT_MODE. */
const HAIRPIN = 4;
/** RTEXT_FILTER_SKIP_STATS. */
const WITHOUT_STATISTICS = encodeAttribute(IFLA.mask, encodeWords(0x8));

/** The attributes that may hold a tunnel's remote end, and the one with its UDP port. */
interface TunnelAttributes {
  readonly remote: readonly number[];
  readonly port?: number;
}

const TUNNELS = new Map<string, TunnelAttributes>([
  ["vxlan", { remote: [2, 16], port: 15 }],
  ["geneve", { remote: [2, 7], port: 5 }],
  ...["ipip", "sit", "ip6tnl"].map((kind) => [kind, { remote: [3] }] as const),
  ...["gre", "gretap", "ip6gre", "ip6gretap"].map((kind) => [kind, { remote: [7] }] as const),
]);

/** A link as the kernel describes it. `Link` explains the fields that it shares. */
export interface LinkMessage {
  readonly name: string;
  readonly index: number;
  readonly kind: string;
  /** The index of the bridge of which it is a port. */
  readonly bridgeIndex: number | undefined;
  readonly isUp: boolean;
  readonly hasCarrier: boolean;
  readonly isPromiscuous: boolean;
  readonly isHairpin: boolean;
  readonly hasLocalPeer: boolean;
  /** For a veth, the id that this namespace has for that of its other end. */
  readonly peerNetns: number | undefined;
  readonly ignoresLinkLocal: boolean;
  /** For each family, true for a bridge whose own switch passes the packets to netfilter. */
  readonly filters: Readonly<Record<"ip" | "ip6", boolean>>;
  readonly udpPort: number | undefined;
  readonly remote: string | undefined;
}

export const LINK_DUMP: Dump<LinkMessage> = {
  request: encodeMessage(MESSAGE.getLink, FLAG.dump, [headerOf(0), WITHOUT_STATISTICS]),
  type: MESSAGE.newLink,
  decode: (message) => [decodeLink(message)],
  keyOf: ({ index }) => index,
};

/** Throws if the message is malformed. */
export function decodeLink(message: Buffer): LinkMessage {
  const attributes = attributesOf(message, HEADER.bytes);
  const name = readString(attributes[IFLA.name]);
  if (name === "") throw new RangeError("a link has no name");
  const flags = message.readUInt32LE(HEADER_BYTES + HEADER.flags);
  const info = readAttributes(attributes[IFLA.info]);
  const kind = readString(info[INFO.kind]);
  const isPort = readString(info[INFO.portKind]) === "bridge";
  const bridge = kind === "bridge" ? readAttributes(info[INFO.data]) : [];
  return {
    name,
    index: message.readInt32LE(HEADER_BYTES + HEADER.index),
    kind,
    bridgeIndex: isPort ? attributes[IFLA.master]?.readUInt32LE() : undefined,
    isUp: (flags & IFF.up) !== 0,
    hasCarrier: (flags & IFF.lowerUp) !== 0,
    isPromiscuous: (attributes[IFLA.promiscuity]?.readUInt32LE() ?? 0) > 0,
    isHairpin: isPort && isOn(readAttributes(info[INFO.portData])[HAIRPIN]),
    hasLocalPeer: kind === "veth" && attributes[IFLA.peerNetns] === undefined,
    peerNetns: kind === "veth" ? attributes[IFLA.peerNetns]?.readInt32LE() : undefined,
    ignoresLinkLocal:
      ((bridge[BRIDGE.options]?.readUInt32LE() ?? 0) & NO_LINK_LOCAL_LEARNING) !== 0,
    filters: { ip: isOn(bridge[BRIDGE.callsIptables]), ip6: isOn(bridge[BRIDGE.callsIp6tables]) },
    ...decodeTunnel(kind, info),
  };
}

/** Returns the request for one link. */
export function encodeGetLink(index: number): Buffer {
  return encodeMessage(MESSAGE.getLink, 0, [headerOf(index), WITHOUT_STATISTICS]);
}

/** Returns the request of `ip link set BRIDGE type bridge no_linklocal_learn 1`. */
export function encodeIgnoreLinkLocal(index: number): Buffer {
  // `struct br_boolopt_multi` has the values, and then the mask of those that change.
  const options = encodeWords(NO_LINK_LOCAL_LEARNING, NO_LINK_LOCAL_LEARNING);
  return encodeChange(index, [
    encodeAttribute(INFO.kind, "bridge"),
    encodeAttribute(INFO.data, [encodeAttribute(BRIDGE.options, options)]),
  ]);
}

/** Returns the request of `ip link set PORT type bridge_slave hairpin on`. */
export function encodeHairpin(index: number): Buffer {
  return encodeChange(index, [
    encodeAttribute(INFO.portKind, "bridge"),
    encodeAttribute(INFO.portData, [encodeAttribute(HAIRPIN, Buffer.of(1))]),
  ]);
}

function encodeChange(index: number, info: Buffer[]): Buffer {
  return encodeMessage(MESSAGE.newLink, 0, [headerOf(index), encodeAttribute(IFLA.info, info)]);
}

function headerOf(index: number): Buffer {
  const header = Buffer.alloc(HEADER.bytes);
  header.writeInt32LE(index, HEADER.index);
  return header;
}

function decodeTunnel(kind: string, info: Attributes): Pick<LinkMessage, "udpPort" | "remote"> {
  const types = TUNNELS.get(kind);
  if (types === undefined) return { udpPort: undefined, remote: undefined };
  const data = readAttributes(info[INFO.data]);
  const remote = types.remote.map((type) => data[type]).find((each) => each && isUnicast(each));
  return {
    udpPort: types.port === undefined ? undefined : data[types.port]?.readUInt16BE(),
    remote: remote && readAddress(remote),
  };
}

function isUnicast(address: Buffer): boolean {
  const first = address.readUInt8();
  const isMulticast = address.length === 4 ? first >> 4 === 0xe : first === 0xff;
  return !isMulticast && address.some((byte) => byte !== 0);
}

function isOn(value: Buffer | undefined): boolean {
  return value !== undefined && value.readUInt8() !== 0;
}
