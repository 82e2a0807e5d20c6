/** Translates the simplest nft scripts into the netlink batch that nft would send for them. */
import { parseIp } from "@ringwall/addresses";
import type { AddressSet } from "../table/table.ts";
import {
  ACKNOWLEDGED_REQUEST,
  CHAIN,
  ELEMENT,
  ELEMENT_LIST,
  encodeAttribute,
  encodeMessage,
  MESSAGE,
  parseTableId,
  REQUEST,
  TABLE_ATTRIBUTE,
} from "./messages.ts";

/**
 * Enough for about 500 IPv4 addresses. A character becomes at most 7 bytes, so a batch fits both
 * an attribute's 16-bit length and a socket's default send buffer.
 */
export const MAX_SCRIPT_CHARACTERS = 8192;

const COMMAND = /^(add|delete) (chain|element) (\w+ \w+) (\w+)(?: \{ (.+) \})?$/;
const NFTABLES_SUBSYSTEM = 10;
const CREATE = 0x400;
const LIST_ITEM = 1;
const DATA_VALUE = 1;
const KEY_BYTES = { ipv4_addr: 4, ipv6_addr: 16 } as const;
const BATCH_HEADER = { flags: REQUEST, resource: NFTABLES_SUBSYSTEM };
const BEGIN = encodeMessage({ type: MESSAGE.beginBatch, ...BATCH_HEADER });
const END = encodeMessage({ type: MESSAGE.endBatch, ...BATCH_HEADER });

interface Command {
  readonly type: number;
  readonly flags: number;
  readonly attributes: readonly Buffer[];
}

/**
 * Encodes a script as one transaction, in the order of its commands. Returns undefined unless it
 * only adds and deletes regular chains, and addresses of those `sets` that hold no prefixes.
 *
 * Only the last command asks for an acknowledgement. The kernel answers after the commit and
 * reports errors first (`nfnetlink_rcv_batch` in net/netfilter/nfnetlink.c), so its first answer is
 * the outcome of the whole batch.
 */
export function encodeBatch(
  script: string,
  table: string,
  sets: readonly AddressSet[],
): Buffer | undefined {
  if (script.length > MAX_SCRIPT_CHARACTERS) return undefined;
  const { family, name } = parseTableId(table);
  const tableName = encodeAttribute(TABLE_ATTRIBUTE, name);
  const lines = script.trimEnd().split("\n");
  const messages: Buffer[] = [];
  for (const [index, line] of lines.entries()) {
    const command = parseCommand(line, table, sets);
    if (command === undefined) return undefined;
    const { type, attributes } = command;
    const flags = command.flags | (index === lines.length - 1 ? ACKNOWLEDGED_REQUEST : REQUEST);
    messages.push(encodeMessage({ type, flags, family }, [tableName, ...attributes]));
  }
  return Buffer.concat([BEGIN, ...messages, END]);
}

/** Encodes a transaction that the kernel always refuses: it deletes a chain that no table has. */
export function encodeRefusedBatch(table: string): Buffer {
  const { family, name } = parseTableId(table);
  const command = encodeMessage({ type: MESSAGE.deleteChain, flags: REQUEST, family }, [
    encodeAttribute(TABLE_ATTRIBUTE, name),
    encodeAttribute(CHAIN.name, "no such chain"),
  ]);
  return Buffer.concat([BEGIN, command, END]);
}

function parseCommand(
  line: string,
  table: string,
  sets: readonly AddressSet[],
): Command | undefined {
  const [, verb, object, owner, name = "", contents] = COMMAND.exec(line) ?? [];
  if (owner !== table) return undefined;
  const adds = verb === "add";
  const flags = adds ? CREATE : 0;
  if (object === "chain") {
    if (contents !== undefined) return undefined;
    const type = adds ? MESSAGE.newChain : MESSAGE.deleteChain;
    return { type, flags, attributes: [encodeAttribute(CHAIN.name, name)] };
  }
  const set = sets.find((each) => each.name === name);
  // An interval set would take a lone key as the start of a range without an end.
  if (set === undefined || set.interval) return undefined;
  const elements = contents?.split(", ").map((text) => encodeElement(text, KEY_BYTES[set.type]));
  if (!elements?.every((element) => element !== undefined)) return undefined;
  const attributes = [
    encodeAttribute(ELEMENT_LIST.set, name),
    encodeAttribute(ELEMENT_LIST.elements, elements),
  ];
  return { type: adds ? MESSAGE.newElements : MESSAGE.deleteElements, flags, attributes };
}

function encodeElement(address: string, keyBytes: number): Buffer | undefined {
  const groups = parseIp(address);
  if (groups?.length !== keyBytes / 2) return undefined;
  const key = Buffer.alloc(keyBytes);
  for (const [index, group] of groups.entries()) key.writeUInt16BE(group, 2 * index);
  const value = encodeAttribute(DATA_VALUE, key);
  return encodeAttribute(LIST_ITEM, [encodeAttribute(ELEMENT.key, [value])]);
}
