/**
 * Decodes conntrack's messages. A host can have millions, so this reads them in place, and creates no
 * buffer for an attribute.
 */
import { HEADER_BYTES, readAddress, typeOf } from "@ringwall/netlink";
import {
  ADDRESSES,
  ENTRY,
  MESSAGE,
  PROTOCOL,
  PROTOCOL_INFO,
  TCP_INFO,
  TUPLE,
} from "./attributes.ts";
import { type ConntrackEntry, FIRST_LABEL_BIT, type IcmpRequest, type Tuple } from "./entry.ts";

const NETFILTER_HEADER_BYTES = 4;
const ATTRIBUTE_HEADER_BYTES = 4;
const TYPE_MASK = 0x3fff;

/** Where the attributes of one nesting level begin in a message. */
class AttributeIndex {
  /** By type. A missing attribute has 0. */
  readonly #offsets: Uint32Array;
  #message: Buffer = Buffer.alloc(0);

  constructor(types: Readonly<Record<string, number>>) {
    this.#offsets = new Uint32Array(Math.max(...Object.values(types)) + 1);
  }

  read(message: Buffer, start: number, end: number): void {
    const offsets = this.#offsets;
    for (let type = 0; type < offsets.length; type += 1) offsets[type] = 0;
    this.#message = message;
    for (let at = start; at < end;) {
      const length = message.readUInt16LE(at);
      if (length < ATTRIBUTE_HEADER_BYTES || at + length > end)
        throw new RangeError(`an attribute of ${length} bytes has room for ${end - at}`);
      const type = message.readUInt16LE(at + 2) & TYPE_MASK;
      if (type < offsets.length) offsets[type] = at;
      at += (length + 3) & ~3;
    }
  }

  /** Reads the attributes inside one of `parent`. A missing one counts as empty. */
  readNested(parent: AttributeIndex, type: number): void {
    const start = parent.#start(type);
    this.read(parent.#message, start, start + parent.#length(type));
  }

  has(type: number): boolean {
    return this.#offsets[type] !== 0;
  }

  /** Reads a big-endian number. A missing one is 0. */
  number(type: number, bytes: 1 | 2 | 4): number {
    return this.has(type) ? this.#message.readUIntBE(this.#sized(type, bytes), bytes) : 0;
  }

  /** Reads 32 bits of a little-endian bitmap. Bits beyond its end are 0. */
  bits(type: number, firstBit: number): number {
    const at = firstBit / 8;
    return this.#length(type) < at + 4 ? 0 : this.#message.readInt32LE(this.#start(type) + at);
  }

  address(type: number, bytes: 4 | 16): string {
    const start = this.#sized(type, bytes);
    const key = bytes === 4 ? this.#message.readInt32BE(start) : this.#latin1(start, bytes);
    let address = addresses.get(key);
    if (address === undefined) {
      if (addresses.size >= MAX_CACHED_ADDRESSES) addresses.clear();
      address = readAddress(this.#message.subarray(start, start + bytes));
      addresses.set(key, address);
    }
    return address;
  }

  #latin1(start: number, bytes: number): string {
    return this.#message.toString("latin1", start, start + bytes);
  }

  #start(type: number): number {
    return (this.#offsets[type] ?? 0) + ATTRIBUTE_HEADER_BYTES;
  }

  #length(type: number): number {
    const at = this.#offsets[type];
    return at ? this.#message.readUInt16LE(at) - ATTRIBUTE_HEADER_BYTES : 0;
  }

  /** Returns where a value begins, which must have this size. */
  #sized(type: number, bytes: number): number {
    const length = this.#length(type);
    if (length !== bytes)
      throw new RangeError(`attribute ${type} has ${length} bytes instead of ${bytes}`);
    return this.#start(type);
  }
}

const MAX_CACHED_ADDRESSES = 4096;
/** Most addresses are in many entries, which then share one string. */
const addresses = new Map<number | string, string>();

const entry = new AttributeIndex(ENTRY);
const tuple = new AttributeIndex(TUPLE);
const ends = new AttributeIndex(ADDRESSES);
const protocol = new AttributeIndex(PROTOCOL);
const protocolInfo = new AttributeIndex(PROTOCOL_INFO);
const tcpInfo = new AttributeIndex(TCP_INFO);

/** Decodes one message of a dump. Throws a `RangeError` if it is malformed, or no entry. */
export function decodeEntry(message: Buffer): ConntrackEntry {
  if (typeOf(message) !== MESSAGE.entry)
    throw new RangeError(`a conntrack entry has the type ${typeOf(message)}`);
  entry.read(message, HEADER_BYTES + NETFILTER_HEADER_BYTES, message.length);
  protocolInfo.readNested(entry, ENTRY.protocolInfo);
  tcpInfo.readNested(protocolInfo, PROTOCOL_INFO.tcp);
  const reply = readTuple(ENTRY.reply);
  // The indexes stay at the original tuple.
  const original = readTuple(ENTRY.original);
  return {
    protocol: protocol.number(PROTOCOL.number, 1),
    original,
    reply,
    icmp:
      readIcmp(PROTOCOL.icmpId, PROTOCOL.icmpType, PROTOCOL.icmpCode) ??
      readIcmp(PROTOCOL.icmp6Id, PROTOCOL.icmp6Type, PROTOCOL.icmp6Code),
    status: entry.number(ENTRY.status, 4),
    tcpState: tcpInfo.number(TCP_INFO.state, 1),
    labels: entry.bits(ENTRY.labels, FIRST_LABEL_BIT),
    zone: entry.number(ENTRY.zone, 2) || tuple.number(TUPLE.zone, 2),
    id: entry.number(ENTRY.id, 4),
  };
}

function readTuple(type: number): Tuple {
  tuple.readNested(entry, type);
  ends.readNested(tuple, TUPLE.addresses);
  protocol.readNested(tuple, TUPLE.protocol);
  if (!protocol.has(PROTOCOL.number)) throw new RangeError("a tuple has no protocol");
  const isIpv4 = ends.has(ADDRESSES.source4);
  return {
    source: isIpv4 ? ends.address(ADDRESSES.source4, 4) : ends.address(ADDRESSES.source6, 16),
    sourcePort: protocol.number(PROTOCOL.sourcePort, 2),
    destination: isIpv4
      ? ends.address(ADDRESSES.destination4, 4)
      : ends.address(ADDRESSES.destination6, 16),
    destinationPort: protocol.number(PROTOCOL.destinationPort, 2),
  };
}

function readIcmp(id: number, type: number, code: number): IcmpRequest | undefined {
  if (!protocol.has(type)) return undefined;
  return {
    id: protocol.number(id, 2),
    type: protocol.number(type, 1),
    code: protocol.number(code, 1),
  };
}
