/**
 * The framing of netlink messages, from linux/netlink.h. Headers are in the host's byte order, which is
 * little-endian. A decoder throws on malformed bytes, and the sockets turn that into a `KernelError`.
 */
import { formatIp, parseIp } from "@ringwall/addresses";

export const HEADER_BYTES = 16;

/** The message types that all protocols share. */
export const CONTROL = { noop: 1, error: 2, done: 3 } as const;

export const FLAG = {
  request: 0x1,
  acknowledge: 0x4,
  interrupted: 0x10,
  replace: 0x100,
  exclusive: 0x200,
  dump: 0x300,
  create: 0x400,
  append: 0x800,
} as const;

const ATTRIBUTE_HEADER_BYTES = 4;
const NESTED = 0x8000;
const TYPE_MASK = 0x3fff;
const EMPTY: Buffer = Buffer.alloc(0);

/** Attribute values, indexed by type. */
export type Attributes = readonly (Buffer | undefined)[];

/** Encodes a request. `parts` are the protocol's fixed header and the attributes, each aligned. */
export function encodeMessage(type: number, flags: number, parts: readonly Buffer[] = []): Buffer {
  const message = Buffer.concat([EMPTY_HEADER, ...parts]);
  message.writeUInt32LE(message.length, 0);
  message.writeUInt16LE(type, 4);
  message.writeUInt16LE(flags | FLAG.request, 6);
  return message;
}

const EMPTY_HEADER: Buffer = Buffer.alloc(HEADER_BYTES);

/** Encodes bytes, a string, or a list of nested attributes. Throws if they exceed 65,531 bytes. */
export function encodeAttribute(type: number, value: Buffer | string | Buffer[]): Buffer {
  if (typeof value === "string") return encodeAttribute(type, Buffer.from(`${value}\0`));
  if (Array.isArray(value)) return encodeAttribute(type | NESTED, Buffer.concat(value));
  const length = ATTRIBUTE_HEADER_BYTES + value.length;
  const attribute = Buffer.allocUnsafe(align(length)).fill(0, length);
  attribute.writeUInt16LE(length, 0);
  attribute.writeUInt16LE(type, 2);
  attribute.set(value, ATTRIBUTE_HEADER_BYTES);
  return attribute;
}

/** Returns the 4 or 16 bytes of an IP address, or undefined if the text is none. */
export function encodeAddress(address: string): Buffer | undefined {
  const groups = parseIp(address);
  if (groups === undefined) return undefined;
  const bytes = Buffer.allocUnsafe(2 * groups.length);
  for (const [index, group] of groups.entries()) bytes.writeUInt16BE(group, 2 * index);
  return bytes;
}

export function align(length: number): number {
  return (length + 3) & ~3;
}

export function typeOf(message: Buffer): number {
  return message.readUInt16LE(4);
}

export function flagsOf(message: Buffer): number {
  return message.readUInt16LE(6);
}

export function sequenceOf(message: Buffer): number {
  return message.readUInt32LE(8);
}

export function setSequence(message: Buffer, sequence: number): void {
  message.writeUInt32LE(sequence, 8);
}

/** Returns the errno in an `error` or `done` message. It is 0 in an acknowledgement. */
export function errnoOf(message: Buffer): number {
  return Math.abs(message.readInt32LE(HEADER_BYTES));
}

/** Returns the messages of a datagram. The last one may lack its padding. */
export function splitDatagram(datagram: Buffer): Buffer[] {
  const messages: Buffer[] = [];
  for (let at = 0; at < datagram.length;) {
    const length = datagram.readUInt32LE(at);
    if (length < HEADER_BYTES || at + length > datagram.length)
      throw new RangeError(`a message of ${length} bytes has room for ${datagram.length - at}`);
    messages.push(datagram.subarray(at, at + length));
    at += align(length);
  }
  return messages;
}

/** Returns the attributes after a message's fixed header, which has 4 bytes in netfilter. */
export function attributesOf(message: Buffer, fixedBytes = 4): Attributes {
  if (message.length < HEADER_BYTES + fixedBytes) throw new RangeError("its header is cut short");
  return readAttributes(message.subarray(HEADER_BYTES + align(fixedBytes)));
}

export function readAttributes(nested: Buffer = EMPTY): Attributes {
  const values: Buffer[] = [];
  forEachAttribute(nested, (value, type) => {
    values[type] = value;
  });
  return values;
}

/** Returns the attributes of each item in a nested list. */
export function readList(nested: Buffer = EMPTY): Attributes[] {
  const items: Attributes[] = [];
  forEachAttribute(nested, (value) => items.push(readAttributes(value)));
  return items;
}

function forEachAttribute(bytes: Buffer, visit: (value: Buffer, type: number) => void): void {
  for (let at = 0; at < bytes.length;) {
    const length = bytes.readUInt16LE(at);
    if (length < ATTRIBUTE_HEADER_BYTES || at + length > bytes.length)
      throw new RangeError(`an attribute of ${length} bytes has room for ${bytes.length - at}`);
    const type = bytes.readUInt16LE(at + 2) & TYPE_MASK;
    visit(bytes.subarray(at + ATTRIBUTE_HEADER_BYTES, at + length), type);
    at += align(length);
  }
}

export function readString(value: Buffer = EMPTY): string {
  const end = value.indexOf(0);
  return value.toString("utf8", 0, end < 0 ? value.length : end);
}

/** Formats an IP address of 4 or 16 bytes. */
export function readAddress(value: Buffer): string {
  if (value.length === 4) return `${value[0]}.${value[1]}.${value[2]}.${value[3]}`;
  if (value.length !== 16) throw new RangeError(`an address has ${value.length} bytes`);
  return formatIp([0, 2, 4, 6, 8, 10, 12, 14].map((at) => value.readUInt16BE(at)));
}
