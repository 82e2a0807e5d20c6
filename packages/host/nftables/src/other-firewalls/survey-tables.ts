/** Finds other programs' firewalls over netlink, which shows whether listing them is needed and affordable. */
import { createHash } from "node:crypto";
import {
  type Attributes,
  attributesOf,
  HEADER_BYTES,
  type Netns,
  readAttributes,
  readList,
  readNumber,
  readString,
  withSocket,
} from "@ringwall/netlink";
import {
  CHAIN,
  ELEMENT,
  ELEMENT_LIST,
  encodeDump,
  MESSAGE,
  SET,
  SET_FLAG,
  SET_NAME,
  serialize,
  TABLE_ATTRIBUTE,
} from "../netlink/messages.ts";
import { type HookName, hookOf } from "./firewall-rules.ts";

/** Another program's table that has a chain at one of the hooks. */
export interface OtherTable {
  readonly family: string;
  readonly name: string;
  /** The hooks of its base chains, by chain. */
  readonly hooks: ReadonlyMap<string, HookName>;
  /** Its part that is too large to list, if any. */
  readonly excess: "rules" | "elements" | undefined;
}

export interface TableSurvey {
  readonly tables: readonly OtherTable[];
  /** Changes with the tables' contents, but not with their counters. */
  readonly version: string;
}

const FAMILIES: Readonly<Record<number, string>> = { 1: "inet", 2: "ip", 10: "ip6" };
const HOOK_NAMES = ["prerouting", "input", "forward", "output", "postrouting"];
const TABLE = { flags: 2, handle: 4 } as const;
const DORMANT = 0x1;
const RULE = { handle: 3, expressions: 4 } as const;
const HOOK_NUMBER = 1;

/**
 * Returns the tables with a chain at one of `wanted`. No dump goes on after `limitBytes`, and the result is
 * undefined if the host has more chains than that.
 */
export async function surveyTables(
  netns: Netns,
  wanted: readonly HookName[],
  limitBytes: number,
): Promise<TableSurvey | undefined> {
  const dump = (type: number, family = 0, ...names: string[]) =>
    dumpAtMost(netns, encodeDump(type, family, names), limitBytes);
  const chains = await dump(MESSAGE.getChains);
  if (chains === undefined) return undefined;
  const chainsOf = Map.groupBy(chains, ({ table }) => table);
  const hash = createHash("sha256");
  const tables: OtherTable[] = [];
  for (const { table, family: number, attributes } of (await dump(MESSAGE.getTables)) ?? []) {
    const [family, name] = [FAMILIES[number], readString(attributes[TABLE_ATTRIBUTE])];
    const isActive = (readNumber(attributes[TABLE.flags]) & DORMANT) === 0;
    if (family === undefined || name.startsWith("ringwall") || !isActive) continue;
    const own = (chainsOf.get(table) ?? []).map((chain) => chain.attributes);
    const hooks = new Map(own.flatMap((chain) => hookEntry(chain, wanted)));
    if (hooks.size === 0) continue;
    const rules = await dump(MESSAGE.getRules, number, name);
    const elements =
      rules && (await readElements((type, ...set) => dump(type, number, name, ...set)));
    const excess = rules === undefined ? "rules" : elements === undefined ? "elements" : undefined;
    tables.push({ family, name, hooks, excess });
    hash.update(`${table} ${serialize(attributes, [TABLE.handle])} ${excess} ${elements}`);
    if (rules === undefined) continue;
    for (const chain of own) hash.update(serialize(chain, [CHAIN.name, CHAIN.policy]));
    for (const rule of rules) hash.update(describeRule(rule.attributes));
  }
  return { tables, version: hash.digest("hex") };
}

function hookEntry(chain: Attributes, wanted: readonly HookName[]): [string, HookName][] {
  if (chain[CHAIN.hook] === undefined) return [];
  const number = readNumber(readAttributes(chain[CHAIN.hook])[HOOK_NUMBER]);
  const hook = hookOf(HOOK_NAMES[number], readString(chain[CHAIN.type]));
  return hook && wanted.includes(hook) ? [[readString(chain[CHAIN.name]), hook]] : [];
}

/** Leaves out the expressions that count. */
function describeRule(rule: Attributes): string {
  const expressions = readList(rule[RULE.expressions]).filter(
    ([, name]) => !["counter", "last", "quota"].includes(readString(name)),
  );
  return `${serialize(rule, [RULE.handle])} ${expressions.map((each) => serialize(each, [1, 2]))}`;
}

/** Returns the elements of a table's named sets as one text, or undefined if a set is too large. */
async function readElements(
  dump: (type: number, ...set: string[]) => Promise<Dumped[] | undefined>,
): Promise<string | undefined> {
  const sets = await dump(MESSAGE.getSets);
  const texts: string[] = [];
  for (const { attributes } of sets ?? []) {
    if (readNumber(attributes[SET.flags]) & SET_FLAG.anonymous) continue;
    const parts = await dump(MESSAGE.getElements, readString(attributes[SET_NAME]));
    if (parts === undefined) return undefined;
    const elements = parts.flatMap((part) => readList(part.attributes[ELEMENT_LIST.elements]));
    const keys = elements.map((each) => serialize(each, [ELEMENT.key, ELEMENT.data]));
    texts.push(keys.sort().join());
  }
  return sets && texts.join(" ");
}

interface Dumped {
  /** Identifies the object's table. */
  readonly table: string;
  readonly family: number;
  readonly attributes: Attributes;
}

/** Returns undefined if the dump exceeds the limit. Only closing its socket ends a dump early. */
async function dumpAtMost(
  netns: Netns,
  request: Buffer,
  limitBytes: number,
): Promise<Dumped[] | undefined> {
  const dumped: Dumped[] = [];
  let bytes = 0;
  const visit = (message: Buffer): void => {
    bytes += message.length;
    if (bytes > limitBytes) throw new RangeError("the dump is too large");
    const [family, attributes] = [message.readUInt8(HEADER_BYTES), attributesOf(message)];
    const table = `${family} ${readString(attributes[TABLE_ATTRIBUTE])}`;
    dumped.push({ table, family, attributes });
  };
  try {
    await withSocket("netfilter", netns, (socket) =>
      socket.dump(request, visit, { isQuick: true }),
    );
    return dumped;
  } catch (thrown) {
    if (bytes > limitBytes) return undefined;
    throw thrown;
  }
}
