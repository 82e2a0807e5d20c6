import { buildLiveTable, type ListedObject, type LiveTable } from "../table/live-table.ts";
import { decodeElements, serializeElements } from "./elements.ts";
import {
  type Attributes,
  attributesOf,
  CHAIN,
  generationOf,
  isAboutTable,
  MESSAGE,
  parseTableId,
  readAttributes,
  readComment,
  readList,
  readNumber,
  readPackets,
  readString,
  serialize,
  TABLE_ATTRIBUTE,
  type TableId,
} from "./messages.ts";
import type { Dump } from "./requests.ts";

/** The attribute with the name of a set, a stateful object or a flowtable. */
const NAME = 2;
const TABLE = { flags: 2, handle: 4 } as const;
const RULE = { chain: 2, expressions: 4, userData: 7 } as const;
const SET = {
  flags: 3,
  keyType: 4,
  keyBytes: 5,
  dataType: 6,
  size: 9,
  timeout: 11,
  expression: 17,
} as const;
const SET_FLAG = {
  anonymous: 0x1,
  interval: 0x4,
  map: 0x8,
  dynamic: 0x20,
  concatenated: 0x80,
} as const;
const LOOKUP = { source: 2, destination: 3, flags: 5 } as const;

const MAX_ATTEMPTS = 20;
/** In a set that packets fill, new elements explain this share of duplicates. */
const USUAL_DUPLICATES = 0.02;
const MAX_ELEMENT_DUMPS = 3;

/** `terse` leaves out the elements of named sets, and `sets` everything but those sets. */
type Scope = "terse" | "sets" | "full";

/**
 * Reads one table from the kernel. nft starts a listing again after any transaction in the network
 * namespace (`nft_cache_update` in its src/cache.c). This class does not: the kernel resumes a dump
 * of rules, sets or elements at a position within the table, which other tables cannot shift.
 */
export class TableDump {
  readonly #dump: Dump;
  readonly #table: TableId;

  constructor(dump: Dump, table: string) {
    this.#dump = dump;
    this.#table = parseTableId(table);
  }

  /** Returns undefined if the table does not exist. Starts again if it is replaced meanwhile. */
  async readTable(scope: Scope): Promise<LiveTable | undefined> {
    let [table] = await this.#dumpFamily(MESSAGE.getTables);
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
      if (table === undefined) return undefined;
      const handle = readNumber(table[TABLE.handle]);
      const contents = await this.#readContents(scope);
      [table] = await this.#dumpFamily(MESSAGE.getTables);
      if (table === undefined || readNumber(table[TABLE.handle]) !== handle) continue;
      const flags = readNumber(table[TABLE.flags]) || undefined;
      return buildLiveTable([["table", { name: this.#table.name, flags }], ...contents]);
    }
    throw new Error("another process keeps replacing it");
  }

  /** Returns the elements of a set. Empty if the set does not exist. */
  async readSet(name: string): Promise<readonly unknown[]> {
    const sets = (await this.#dumpTable(MESSAGE.getSets)).map(attributesOf);
    const set = sets.find((each) => readString(each[NAME]) === name);
    return set === undefined ? [] : this.#readElements(set);
  }

  /** True if each of these sets is empty or missing. It reads nothing else of the table. */
  async areEmpty(sets: readonly string[]): Promise<boolean> {
    for (const set of sets) {
      if (serializeElements(await this.#dumpTable(MESSAGE.getElements, set)) !== "") return false;
    }
    return true;
  }

  /** Reads the sets in the order of their declaration, and the rules' counters after them. */
  async #readContents(scope: Scope): Promise<ListedObject[]> {
    const listed: ListedObject[] = [];
    const anonymous = new Map<string, string>();
    for (const set of (await this.#dumpTable(MESSAGE.getSets)).map(attributesOf)) {
      const name = readString(set[NAME]);
      const flags = readNumber(set[SET.flags]);
      if (flags & SET_FLAG.anonymous) {
        if (scope === "sets") continue;
        anonymous.set(name, serializeElements(await this.#dumpTable(MESSAGE.getElements, name)));
        continue;
      }
      const elem = scope === "terse" ? [] : await this.#readElements(set);
      const declaration = serialize(set, Object.values(SET));
      listed.push([flags & SET_FLAG.map ? "map" : "set", { name, declaration, elem }]);
    }
    if (scope === "sets") return listed;
    for (const chain of await this.#dumpFamily(MESSAGE.getChains)) {
      const name = readString(chain[CHAIN.name]);
      const declaration = serialize(chain, Object.values(CHAIN));
      listed.push(["chain", { name, declaration, hook: chain[CHAIN.hook] && true }]);
    }
    for (const rule of await this.#dumpTable(MESSAGE.getRules))
      listed.push(decodeRule(attributesOf(rule), anonymous));
    for (const type of [MESSAGE.getObjects, MESSAGE.getFlowtables]) {
      for (const object of await this.#dumpFamily(type))
        listed.push(["object", { name: readString(object[NAME]) }]);
    }
    return listed;
  }

  /** A hash table that is resized during its dump repeats some elements and omits others. */
  async #readElements(set: Attributes): Promise<readonly unknown[]> {
    const flags = readNumber(set[SET.flags]);
    const type = {
      keyType: readNumber(set[SET.keyType]),
      keyBytes: readNumber(set[SET.keyBytes]),
      hasBoundaries: (flags & (SET_FLAG.interval | SET_FLAG.concatenated)) === SET_FLAG.interval,
    };
    for (let attempt = 1; ; attempt += 1) {
      const messages = await this.#dumpTable(MESSAGE.getElements, readString(set[NAME]));
      const { elements, duplicates } = await decodeElements(type, messages);
      const usual = flags & SET_FLAG.dynamic ? elements.length * USUAL_DUPLICATES : 0;
      if (duplicates <= usual || attempt === MAX_ELEMENT_DUMPS) return elements;
    }
  }

  #dumpTable(type: number, ...set: string[]): Promise<Buffer[]> {
    return this.#dump(type, this.#table.family, [this.#table.name, ...set]);
  }

  /**
   * Dumps objects whose position counts all tables of the family, so that another table's change can
   * shift it. The result stands if no transaction interrupted the dump, or if two dumps agree. A
   * transaction that is not yet committed leaves the generation alone, but makes the kernel repeat objects.
   */
  async #dumpFamily(type: number): Promise<Attributes[]> {
    let previous: string | undefined;
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
      const all = await this.#dumpTable(type);
      const distinct = new Map(all.map((message) => [identify(message, type), message]));
      const entries = [...distinct].filter(([, message]) => isAboutTable(message, this.#table));
      const own = entries.map(([, message]) => attributesOf(message));
      if (distinct.size === all.length && new Set(all.map(generationOf)).size <= 1) return own;
      const text = entries.map(([name]) => name).join();
      if (text === previous) return own;
      previous = text;
    }
    throw new Error("another process keeps changing it");
  }
}

/** Returns a key that is unique among the objects of one dump. */
function identify(message: Buffer, type: number): string {
  const name = type === MESSAGE.getChains ? CHAIN.name : NAME;
  return serialize(attributesOf(message), [TABLE_ATTRIBUTE, name]);
}

/** The kernel numbers anonymous sets differently in each load, so their elements replace their names. */
function decodeRule(rule: Attributes, anonymous: ReadonlyMap<string, string>): ListedObject {
  const expressions = readList(rule[RULE.expressions]);
  const code = expressions.map(([, nameBytes, data]) => {
    const name = readString(nameBytes);
    if (name === "counter") return name;
    if (name !== "lookup") return `${name} ${data?.toString("base64")}`;
    const lookup = readAttributes(data);
    const set = readString(lookup[1]);
    return `${name} ${anonymous.get(set) ?? set} ${serialize(lookup, Object.values(LOOKUP))}`;
  });
  const chain = readString(rule[RULE.chain]);
  const expr = [{ counter: { packets: readPackets(expressions) } }];
  return ["rule", { chain, comment: readComment(rule[RULE.userData]), code: code.join(), expr }];
}
