/**
 * The framing of nftables' netlink messages. All numbers in this folder are from the kernel's
 * linux/netlink.h and linux/netfilter/nf_tables.h. Headers are little-endian, and values big-endian.
 */

export const MESSAGE = {
  noop: 1,
  error: 2,
  done: 3,
  beginBatch: 16,
  endBatch: 17,
  getTables: 0xa01,
  newChain: 0xa03,
  getChains: 0xa04,
  deleteChain: 0xa05,
  getRules: 0xa07,
  getSets: 0xa0a,
  newElements: 0xa0c,
  getElements: 0xa0d,
  deleteElements: 0xa0e,
  newGeneration: 0xa0f,
  getGeneration: 0xa10,
  getObjects: 0xa13,
  getFlowtables: 0xa17,
} as const;

/** Every message about a table or its contents names the table in this attribute. */
export const TABLE_ATTRIBUTE = 1;
export const CHAIN = { name: 3, hook: 4, policy: 5, type: 7, flags: 10, userData: 12 } as const;
export const SET = {
  flags: 3,
  keyType: 4,
  keyBytes: 5,
  dataType: 6,
  size: 9,
  timeout: 11,
  handle: 16,
  expression: 17,
} as const;
export const SET_FLAG = {
  anonymous: 0x1,
  constant: 0x2,
  interval: 0x4,
  map: 0x8,
  dynamic: 0x20,
  concatenated: 0x80,
} as const;
export const ELEMENT_LIST = { set: 2, elements: 3 } as const;
export const ELEMENT = {
  key: 1,
  data: 2,
  flags: 3,
  expiration: 5,
  userData: 6,
  expression: 7,
  keyEnd: 10,
  expressions: 11,
} as const;

const FAMILY_NUMBERS: Readonly<Record<string, number>> = { inet: 1, ip: 2, bridge: 7, ip6: 10 };
export const HEADER_BYTES = 16;
/** The attributes follow the header, the family, a version and the generation. */
const ATTRIBUTES_OFFSET = 20;
const DUMP_REQUEST = 0x301;
export const REQUEST = 0x1;
export const ACKNOWLEDGED_REQUEST = 0x5;
const NESTED = 0x8000;
const TYPE_MASK = 0x3fff;
const EMPTY: Buffer = Buffer.alloc(0);

/** Attribute values, indexed by type. */
export type Attributes = readonly (Buffer | undefined)[];

export interface TableId {
  readonly family: number;
  readonly name: string;
}

/** Parses a family and a name, such as `inet ringwall`. */
export function parseTableId(table: string): TableId {
  const [familyName = "", name = ""] = table.split(" ");
  const family = FAMILY_NUMBERS[familyName];
  if (family === undefined) throw new Error(`table ${table} has an unknown family`);
  return { family, name };
}

/** Encodes a request for a dump. `names` become the attributes 1, 2 and so on. */
export function encodeDump(type: number, family: number, names: readonly string[]): Buffer {
  const attributes = names.map((name, index) => encodeAttribute(index + 1, name));
  return encodeMessage({ type, flags: DUMP_REQUEST, family }, attributes);
}

export interface MessageHeader {
  readonly type: number;
  readonly flags: number;
  readonly family?: number;
  /** The number of a queue, a log group or a subsystem. */
  readonly resource?: number;
}

export function encodeMessage(
  { type, flags, family = 0, resource = 0 }: MessageHeader,
  attributes: readonly Buffer[] = [],
): Buffer {
  const message = Buffer.concat([Buffer.alloc(ATTRIBUTES_OFFSET), ...attributes]);
  message.writeUInt32LE(message.length, 0);
  message.writeUInt16LE(type, 4);
  message.writeUInt16LE(flags, 6);
  message.writeUInt8(family, HEADER_BYTES);
  message.writeUInt16BE(resource, HEADER_BYTES + 2);
  return message;
}

/** Encodes bytes, a string, or a list of nested attributes. */
export function encodeAttribute(type: number, value: Buffer | string | Buffer[]): Buffer {
  if (typeof value === "string") return encodeAttribute(type, Buffer.from(`${value}\0`));
  if (Array.isArray(value)) return encodeAttribute(type | NESTED, Buffer.concat(value));
  const attribute = Buffer.alloc(align(4 + value.length));
  attribute.writeUInt16LE(4 + value.length, 0);
  attribute.writeUInt16LE(type, 2);
  attribute.set(value, 4);
  return attribute;
}

/** Encodes a request that does nothing. The kernel acknowledges it with an `error` message. */
export function encodeNoop(): Buffer {
  const message = Buffer.alloc(HEADER_BYTES);
  message.writeUInt32LE(message.length, 0);
  message.writeUInt16LE(MESSAGE.noop, 4);
  message.writeUInt16LE(ACKNOWLEDGED_REQUEST, 6);
  return message;
}

export function align(length: number): number {
  return (length + 3) & ~3;
}

export function typeOf(message: Buffer): number {
  return message.readUInt16LE(4);
}

/** Returns the low bits of the counter that every transaction in the network namespace increments. */
export function generationOf(message: Buffer): number {
  return message.readUInt16BE(HEADER_BYTES + 2);
}

export function attributesOf(message: Buffer): Attributes {
  return readAttributes(message.subarray(ATTRIBUTES_OFFSET));
}

export function isAboutTable(message: Buffer, { family, name }: TableId): boolean {
  return (
    message[HEADER_BYTES] === family && readString(attributesOf(message)[TABLE_ATTRIBUTE]) === name
  );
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
  for (let at = 0; at + 4 <= bytes.length; ) {
    const length = Math.max(4, bytes.readUInt16LE(at));
    visit(bytes.subarray(at + 4, at + length), bytes.readUInt16LE(at + 2) & TYPE_MASK);
    at += align(length);
  }
}

export function readString(value: Buffer = EMPTY): string {
  const end = value.indexOf(0);
  return value.toString("utf8", 0, end < 0 ? value.length : end);
}

/** Reads a value of 32 or 64 bits. A missing one is 0. */
export function readNumber(value: Buffer | undefined): number {
  if (value === undefined) return 0;
  const first = value.readUInt32BE(0);
  return value.length === 8 ? first * 2 ** 32 + value.readUInt32BE(4) : first;
}

/** Finds the comment in the user data of a rule or an element: records of type, length and value. */
export function readComment(userData: Buffer = EMPTY): string | undefined {
  for (let at = 0; at + 2 <= userData.length; at += 2 + userData.readUInt8(at + 1)) {
    if (userData[at] === 0) return readString(userData.subarray(at + 2));
  }
  return undefined;
}

/** Returns the packets of the first counter among expressions, each of which has a name and data. */
export function readPackets(expressions: readonly Attributes[]): number | undefined {
  const counter = expressions.find(([, name]) => readString(name) === "counter");
  return counter && readNumber(readAttributes(counter[2])[2]);
}

/** Serializes some attributes, for comparison. */
export function serialize(attributes: Attributes, types: readonly number[]): string {
  return types.map((type) => attributes[type]?.toString("base64")).join();
}
