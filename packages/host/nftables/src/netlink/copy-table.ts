/** Turns the kernel's dump of one table into the commands that build the same contents in another. */
import {
  type Attributes,
  attributesOf,
  encodeAttribute,
  encodeNumbers,
  FLAG,
  readAttributes,
  readList,
  readNumber,
  readString,
} from "@ringwall/netlink";
import {
  CHAIN,
  DATA,
  ELEMENT,
  ELEMENT_LIST,
  encodeTableMessage,
  isAboutTable,
  LIST_ITEM,
  MESSAGE,
  SET,
  SET_CREATION,
  SET_NAME,
  type TableId,
} from "./messages.ts";
import type { Dump } from "./requests.ts";

const ELEMENTS_PER_MESSAGE = 512;

/** The attributes that define each kind of object. The others are handles and statistics. */
const COPIED = {
  chain: [CHAIN.name, CHAIN.hook, CHAIN.policy, CHAIN.type],
  // Name, flags, key, data, policy, description, timeout and user data.
  set: [SET_NAME, SET.flags, SET.keyType, SET.keyBytes, SET.dataType, 7, 8, 9, SET.timeout, 13],
  element: [ELEMENT.key, ELEMENT.data, ELEMENT.flags, ELEMENT.keyEnd],
  // Chain, expressions and user data.
  rule: [2, 4, 7],
} as const;

/** Returns the commands that add the chains, sets and rules of `from` to `to`. Chains that exist there stay. */
export async function copyTable(dump: Dump, from: TableId, to: TableId): Promise<Buffer[]> {
  const list = async (type: number, ...names: string[]): Promise<Attributes[]> =>
    (await dump(type, from.family, [from.name, ...names]))
      .filter((message) => isAboutTable(message, from))
      .map((message) => attributesOf(message));
  const add = (type: number, attributes: readonly Buffer[]): Buffer =>
    encodeTableMessage(to, type, attributes, FLAG.create | FLAG.append);
  const chains = await list(MESSAGE.getChains);
  const commands = chains.map((chain) => add(MESSAGE.newChain, pick(chain, COPIED.chain)));
  for (const [index, set] of (await list(MESSAGE.getSets)).entries()) {
    const name = readString(set[SET_NAME]);
    const id = encodeAttribute(SET_CREATION.id, encodeNumbers(index + 1));
    commands.push(add(MESSAGE.newSet, [...pick(set, COPIED.set), id]));
    const elements = (await list(MESSAGE.getElements, name))
      .flatMap((part) => readList(part[ELEMENT_LIST.elements]))
      .sort(compareElements)
      .map((element) => encodeAttribute(LIST_ITEM, pick(element, COPIED.element)));
    for (let at = 0; at < elements.length; at += ELEMENTS_PER_MESSAGE) {
      const part = encodeAttribute(
        ELEMENT_LIST.elements,
        elements.slice(at, at + ELEMENTS_PER_MESSAGE),
      );
      commands.push(add(MESSAGE.newElements, [encodeAttribute(ELEMENT_LIST.set, name), part]));
    }
  }
  const rules = await list(MESSAGE.getRules);
  return [...commands, ...rules.map((rule) => add(MESSAGE.newRule, pick(rule, COPIED.rule)))];
}

function pick(attributes: Attributes, types: readonly number[]): Buffer[] {
  return types.flatMap((type) => {
    const value = attributes[type];
    return value === undefined ? [] : encodeAttribute(type, value);
  });
}

/** The kernel expects intervals as nft sends them: ascending, and the end of one before the start of the next. */
function compareElements(one: Attributes, other: Attributes): number {
  const keyOf = (element: Attributes): Buffer =>
    readAttributes(element[ELEMENT.key])[DATA.value] ?? Buffer.alloc(0);
  return (
    keyOf(one).compare(keyOf(other)) ||
    readNumber(other[ELEMENT.flags]) - readNumber(one[ELEMENT.flags])
  );
}
