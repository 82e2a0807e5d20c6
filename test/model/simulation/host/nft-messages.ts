/** The simulated kernel's end of nftables' netlink messages. */
import { parseIpNumber, rangeOf } from "@ringwall/addresses";
import {
  encodeAttribute as attribute,
  attributesOf,
  encodeNetfilterMessage,
  encodeNumbers,
  HEADER_BYTES,
  readAddress,
  readAttributes,
  readList,
  readString,
  typeOf,
} from "../../../../packages/host/netlink/src/index.ts";
import {
  CHAIN,
  ELEMENT,
  ELEMENT_LIST,
  MESSAGE,
  parseTableId,
  SET,
  SET_FLAG,
  TABLE_ATTRIBUTE,
} from "../../../../packages/host/nftables/src/netlink/messages.ts";
import { type Change, TABLE_NAME, type Table } from "./nft-script.ts";

const TABLE = parseTableId(TABLE_NAME);
const NAME = 2;
const RULE = { chain: 2, expressions: 4, userData: 7 } as const;
/** The type of a list's items, and of the value in a key. */
const ITEM = 1;
const INTERVAL_END = 1;
const KEYS = { ipv4_addr: { type: 7, bytes: 4 }, ipv6_addr: { type: 8, bytes: 16 } } as const;

const VERBS: Readonly<Record<number, string>> = {
  [MESSAGE.newChain]: "add chain",
  [MESSAGE.deleteChain]: "delete chain",
  [MESSAGE.newElements]: "add element",
  [MESSAGE.deleteElements]: "delete element",
};

/** Returns the changes between the marks of a batch. */
export function readBatch(messages: readonly Buffer[]): Change[] {
  return messages.slice(1, -1).map((message) => {
    const verb = VERBS[typeOf(message)] ?? `netlink message ${typeOf(message)}`;
    const attributes = attributesOf(message);
    if (verb.endsWith("chain"))
      return { verb, name: readString(attributes[CHAIN.name]), elements: [] };
    const elements = readList(attributes[ELEMENT_LIST.elements]).map((element) =>
      readAddress(readAttributes(element[ELEMENT.key])[ITEM] ?? Buffer.alloc(0)),
    );
    return { verb, name: readString(attributes[ELEMENT_LIST.set]), elements };
  });
}

/** A dump of another table, or of another subsystem, is empty. */
export function answerDump(table: Table, request: Buffer): Buffer[] {
  const [, name, set] = attributesOf(request);
  if (request[HEADER_BYTES] !== TABLE.family || readString(name) !== TABLE.name) return [];
  const header = { type: typeOf(request), family: TABLE.family };
  return objectsOf(table, header.type, readString(set)).map((attributes) =>
    encodeNetfilterMessage(header, [attribute(TABLE_ATTRIBUTE, TABLE.name), ...attributes]),
  );
}

function objectsOf({ sets, types, chains }: Table, type: number, set: string): Buffer[][] {
  switch (type) {
    case MESSAGE.getTables:
      return [[]];
    case MESSAGE.getSets:
      return Array.from(sets.keys(), (name) => encodeSet(name, types.get(name) ?? ""));
    case MESSAGE.getElements:
      return (sets.get(set) ?? []).map((each) => [
        attribute(ELEMENT_LIST.elements, encodeElements(each, isInterval(types.get(set) ?? ""))),
      ]);
    case MESSAGE.getChains:
      return Array.from(chains, ([name, [first = ""]]) => [
        attribute(CHAIN.name, name),
        ...(isHook(first) ? [attribute(CHAIN.hook, first)] : []),
      ]);
    case MESSAGE.getRules:
      return [...chains].flatMap(([chain, rules]) =>
        rules.filter((rule) => !isHook(rule)).map((rule) => encodeRule(chain, rule)),
      );
    default:
      return [];
  }
}

function encodeSet(name: string, type: string): Buffer[] {
  const key = type.includes("ipv6_addr") ? KEYS.ipv6_addr : KEYS.ipv4_addr;
  return [
    attribute(NAME, name),
    attribute(SET.flags, encodeNumbers(isInterval(type) ? SET_FLAG.interval : 0)),
    attribute(SET.keyType, encodeNumbers(key.type)),
    attribute(SET.keyBytes, encodeNumbers(key.bytes)),
  ];
}

/** A prefix is two elements: its first address, and the one after its last, if there is one. */
function encodeElements(text: string, hasEnd: boolean): Buffer[] {
  const [address = "", length] = text.split("/");
  const { value, bits } = parseIpNumber(address) ?? unknownElement(text);
  const { first, last } = rangeOf(value, Number(length ?? bits), bits);
  const encode = (key: bigint, flags: number): Buffer => {
    const bytes = Buffer.from(key.toString(16).padStart(bits / 4, "0"), "hex");
    return attribute(ITEM, [
      attribute(ELEMENT.key, [attribute(ITEM, bytes)]),
      attribute(ELEMENT.flags, encodeNumbers(flags)),
    ]);
  };
  const ends = hasEnd && last + 1n < 1n << BigInt(bits) ? [encode(last + 1n, INTERVAL_END)] : [];
  return [encode(first, 0), ...ends];
}

/** The rule's text stands for its compiled expressions. */
function encodeRule(chain: string, rule: string): Buffer[] {
  const [code = "", quoted = '"'] = rule.split(' comment "');
  const comment = Buffer.from(`${quoted.slice(0, -1)}\0`);
  return [
    attribute(RULE.chain, chain),
    attribute(RULE.expressions, [attribute(ITEM, [attribute(ITEM, code)])]),
    attribute(RULE.userData, Buffer.concat([Buffer.of(0, comment.length), comment])),
  ];
}

function isHook(line: string): boolean {
  return line.startsWith("type ");
}

function isInterval(type: string): boolean {
  return type.includes("interval");
}

function unknownElement(text: string): never {
  throw new RangeError(`the simulated kernel cannot list "${text}"`);
}
