/** Encodes typed commands as netlink messages. */
import { encodeAddress, encodeAttribute, encodeNumbers, FLAG } from "@ringwall/netlink";
import type { Command } from "../table/commands.ts";
import type { Rule } from "../table/rule.ts";
import { type AddressSet, typedRulesOf } from "../table/table.ts";
import {
  ANONYMOUS_SET,
  encodeExpressions,
  encodeHostOrder,
  encodeVerdict,
  hasExpressions,
} from "./expressions.ts";
import {
  CHAIN,
  DATA,
  ELEMENT,
  ELEMENT_LIST,
  encodeComment,
  encodeTableMessage,
  encodeUserData,
  KEY_TYPE,
  LIST_ITEM,
  MESSAGE,
  RULE,
  SET,
  SET_CREATION,
  SET_FLAG,
  SET_NAME,
  type TableId,
} from "./messages.ts";

/** The length of a list of elements must fit into 16 bits. */
const LIST_BYTES = 60_000;
const SET_SIZE = 1;

/** `header` and `field` are nft's numbers for `ip saddr` and `ip6 saddr` (its include/proto.h). */
const ADDRESS_KEYS = {
  ipv4_addr: { type: KEY_TYPE.ipv4, bytes: 4, header: 12, field: 11 },
  ipv6_addr: { type: KEY_TYPE.ipv6, bytes: 16, header: 13, field: 8 },
} as const;

/** The records of a set's user data, by which nft prints it (libnftnl's include/libnftnl/udata.h). */
const SET_DATA = { byteOrder: 0, typeOf: 3 } as const;
const BIG_ENDIAN = encodeUserData(SET_DATA.byteOrder, encodeHostOrder(2));
const PAYLOAD_EXPRESSION = 7;

/** False if the command needs nft: for prefixes, base chains, and rules or elements that are only text. */
export function isEncodable(command: Command): boolean {
  switch (command.kind) {
    case "script":
      return false;
    case "elements":
      return command.areAddresses;
    case "declarations":
      return (
        command.addressSets.every(({ interval }) => !interval) &&
        command.chains.every((chain) => typedRulesOf(chain)?.every(hasExpressions) === true)
      );
    case "set":
    case "map":
      return command.verb === "delete";
    case "chain":
    case "verdicts":
      return true;
  }
}

/** Encodes the commands of one batch, in which each new set needs an id of its own. */
export class CommandEncoder {
  readonly #table: TableId;
  #lastSetId = 0;

  constructor(table: TableId) {
    this.#table = table;
  }

  /** Returns the messages of a command for which `isEncodable` holds. */
  encode(command: Command): Buffer[] {
    switch (command.kind) {
      case "script":
        throw new RangeError("only nft can run a script");
      case "elements":
        return this.#elements(command.verb, command.set, command.elements.map(addressElement));
      case "verdicts": {
        const { verb, map, key: keyType, targets } = command;
        const elements = targets.map(([text, chain]) => {
          const key = keyType === "meta mark" ? encodeHostOrder(Number(text)) : addressKey(text);
          const data = verb === "add" ? [encodeVerdict(ELEMENT.data, { kind: "goto", chain })] : [];
          return encodeElement(key, ...data);
        });
        return this.#elements(verb, map, elements);
      }
      case "declarations":
        // A rule can jump to a chain that is declared after its own.
        return [
          ...command.addressSets.flatMap((set) => this.#addressSet(set)),
          ...command.chains.map(({ name }) => this.#chain("add", name)),
          ...command.chains.flatMap((chain) =>
            (typedRulesOf(chain) ?? []).flatMap((rule) => this.#rule(chain.name, rule)),
          ),
        ];
      case "chain":
        return [this.#chain(command.verb, command.name)];
      case "set":
      case "map":
        return [this.#message(MESSAGE.deleteSet, [encodeAttribute(SET_NAME, command.name)])];
    }
  }

  #chain(verb: "add" | "flush" | "delete", name: string): Buffer {
    if (verb === "flush")
      return this.#message(MESSAGE.deleteRules, [encodeAttribute(RULE.chain, name)]);
    const attributes = [encodeAttribute(CHAIN.name, name)];
    return verb === "add"
      ? this.#message(MESSAGE.newChain, attributes, FLAG.create)
      : this.#message(MESSAGE.deleteChain, attributes);
  }

  #rule(chain: string, rule: Rule): Buffer[] {
    const lists: Buffer[] = [];
    const expressions = encodeExpressions(rule, (type, keys) => {
      const flags = SET_FLAG.anonymous | SET_FLAG.constant;
      const size = encodeAttribute(SET.size, [
        encodeAttribute(SET_SIZE, encodeNumbers(keys.length)),
      ]);
      const key = { type, bytes: keys[0]?.length ?? 0 };
      lists.push(this.#set(ANONYMOUS_SET, flags, key, BIG_ENDIAN, size));
      const id = encodeAttribute(ELEMENT_LIST.setId, encodeNumbers(this.#lastSetId));
      const elements = keys.map((each) => encodeElement(each));
      lists.push(...this.#elements("add", ANONYMOUS_SET, elements, id));
      return this.#lastSetId;
    });
    const attributes = [
      encodeAttribute(RULE.chain, chain),
      encodeAttribute(RULE.expressions, expressions),
      encodeAttribute(RULE.userData, encodeComment(rule.comment)),
    ];
    return [...lists, this.#message(MESSAGE.newRule, attributes, FLAG.create | FLAG.append)];
  }

  /** The user data says `typeof`, for the reason that `declaration` in script.ts gives. */
  #addressSet({ name, type, elements }: AddressSet): Buffer[] {
    const key = ADDRESS_KEYS[type];
    const record = (kind: number, bits: number) => encodeUserData(kind, encodeHostOrder(bits));
    const payload = encodeUserData(1, record(0, key.header), record(1, key.field));
    const typeOf = encodeUserData(SET_DATA.typeOf, record(0, PAYLOAD_EXPRESSION), payload);
    return [
      this.#set(name, 0, key, Buffer.concat([BIG_ENDIAN, typeOf])),
      ...this.#elements("add", name, Array.from(elements, addressElement)),
    ];
  }

  #set(
    name: string,
    flags: number,
    key: { readonly type: number; readonly bytes: number },
    userData: Buffer,
    ...more: Buffer[]
  ): Buffer {
    this.#lastSetId += 1;
    const attributes = [
      encodeAttribute(SET_NAME, name),
      encodeAttribute(SET.flags, encodeNumbers(flags)),
      encodeAttribute(SET.keyType, encodeNumbers(key.type)),
      encodeAttribute(SET.keyBytes, encodeNumbers(key.bytes)),
      encodeAttribute(SET_CREATION.id, encodeNumbers(this.#lastSetId)),
      encodeAttribute(SET_CREATION.userData, userData),
    ];
    return this.#message(MESSAGE.newSet, [...attributes, ...more], FLAG.create);
  }

  #elements(verb: "add" | "delete", set: string, elements: Buffer[], ...more: Buffer[]): Buffer[] {
    const [type, flags] =
      verb === "add" ? [MESSAGE.newElements, FLAG.create] : [MESSAGE.deleteElements, 0];
    const longest = elements.reduce((bytes, { length }) => Math.max(bytes, length), 1);
    const count = Math.floor(LIST_BYTES / longest);
    return Array.from({ length: Math.ceil(elements.length / count) }, (_, part) => {
      const some = elements.slice(part * count, (part + 1) * count);
      const list = encodeAttribute(ELEMENT_LIST.elements, some);
      return this.#message(type, [encodeAttribute(ELEMENT_LIST.set, set), ...more, list], flags);
    });
  }

  #message(type: number, attributes: readonly Buffer[], flags = 0): Buffer {
    return encodeTableMessage(this.#table, type, attributes, flags);
  }
}

function addressElement(text: string): Buffer {
  return encodeElement(addressKey(text));
}

/** Encodes an address, or a pair such as `10.0.0.1 . 10.0.0.2`. The kernel refuses a key of the wrong length. */
function addressKey(text: string): Buffer {
  const encode = (address: string): Buffer => encodeAddress(address) ?? Buffer.alloc(0);
  return text.includes(" ") ? Buffer.concat(text.split(" . ").map(encode)) : encode(text);
}

function encodeElement(key: Buffer, ...more: Buffer[]): Buffer {
  const value = encodeAttribute(DATA.value, key);
  return encodeAttribute(LIST_ITEM, [encodeAttribute(ELEMENT.key, [value]), ...more]);
}
