/** nftables' netlink messages. All numbers in this folder are from the kernel's linux/netfilter/nf_tables.h. */
import {
  type Attributes,
  attributesOf,
  encodeAttribute,
  encodeNetfilterMessage,
  FLAG,
  HEADER_BYTES,
  readAttributes,
  readNumber,
  readString,
} from "@ringwall/netlink";

export const MESSAGE = {
  beginBatch: 16,
  endBatch: 17,
  newTable: 0xa00,
  getTables: 0xa01,
  deleteTable: 0xa02,
  newChain: 0xa03,
  getChains: 0xa04,
  deleteChain: 0xa05,
  newRule: 0xa06,
  getRules: 0xa07,
  deleteRules: 0xa08,
  newSet: 0xa09,
  getSets: 0xa0a,
  deleteSet: 0xa0b,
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
export const SET_NAME = 2;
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
/** The attributes of a set that are no part of its declaration. */
export const SET_CREATION = { id: 10, userData: 13 } as const;
/** nft's numbers for data types, from its include/datatype.h. */
export const KEY_TYPE = { ipv4: 7, ipv6: 8, port: 13, icmpType: 14, icmpv6Type: 29 } as const;
export const RULE = { chain: 2, expressions: 4, userData: 7 } as const;
export const LIST_ITEM = 1;
export const DATA = { value: 1, verdict: 2 } as const;
export const VERDICT_CODE = {
  drop: 0,
  accept: 1,
  continue: -1,
  jump: -3,
  goto: -4,
  return: -5,
} as const;
export const ELEMENT_LIST = { set: 2, elements: 3, setId: 4 } as const;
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
const NFTABLES_SUBSYSTEM = 10;
const EMPTY: Buffer = Buffer.alloc(0);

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
  return encodeNetfilterMessage({ type, flags: FLAG.dump, family }, attributes);
}

/** Encodes a command for a table. */
export function encodeTableMessage(
  { family, name }: TableId,
  type: number,
  attributes: readonly Buffer[] = [],
  flags = 0,
): Buffer {
  const table = encodeAttribute(TABLE_ATTRIBUTE, name);
  return encodeNetfilterMessage({ type, flags, family }, [table, ...attributes]);
}

/** Makes commands one transaction. It must be sent in one datagram, and alone. */
export function asTransaction(commands: readonly Buffer[]): Buffer[] {
  const mark = (type: number) => encodeNetfilterMessage({ type, resource: NFTABLES_SUBSYSTEM });
  return [mark(MESSAGE.beginBatch), ...commands, mark(MESSAGE.endBatch)];
}

/** Returns the low bits of the counter that every transaction in the network namespace increments. */
export function generationOf(message: Buffer): number {
  return message.readUInt16BE(HEADER_BYTES + 2);
}

export function isAboutTable(message: Buffer, { family, name }: TableId): boolean {
  return (
    message[HEADER_BYTES] === family && readString(attributesOf(message)[TABLE_ATTRIBUTE]) === name
  );
}

/** Encodes one record of user data. */
export function encodeUserData(type: number, ...parts: readonly Buffer[]): Buffer {
  const value = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(type, value.length), value]);
}

/** Returns the user data of a rule with this comment. */
export function encodeComment(comment: string): Buffer {
  return encodeUserData(0, Buffer.from(`${comment}\0`));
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
