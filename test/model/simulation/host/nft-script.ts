import { nowMs } from "./now.ts";

/** A simulated nftables table. */
export interface Table {
  /** Elements of each set. */
  readonly sets: ReadonlyMap<string, readonly string[]>;
  /** The declaration of each set, without its elements. */
  readonly types: ReadonlyMap<string, string>;
  /** The virtual time at which each element with a timeout ends, by set and key. `sets` lacks those. */
  readonly timers: ReadonlyMap<string, number>;
  /** Rules of each chain. */
  readonly chains: ReadonlyMap<string, readonly string[]>;
}

/** A command that needs no compiling, such as `add element`. */
export interface Change {
  readonly verb: string;
  /** The name of a set or a chain. */
  readonly name: string;
  readonly elements: readonly string[];
}

/** The script refers to a missing object or creates an existing one, so nft rejects all of it. */
export class NoSuchThing extends Error {}

export const TABLE_NAME = "inet ringwall";
const EMPTY: Table = { sets: new Map(), types: new Map(), chains: new Map(), timers: new Map() };

/**
 * Applies an agent's nft script as one transaction and returns the resulting table. Throws
 * RangeError for an unsupported statement, so that none is silently skipped.
 */
export function afterScript(before: Table | undefined, script: string): Table | undefined {
  let table = before;
  const lines = script.split("\n").filter((line) => line.trim() !== "");
  for (let at = 0; at < lines.length; at += 1) {
    const line = lines[at] ?? "";
    if (line === `create table ${TABLE_NAME}`) {
      table = table === undefined ? EMPTY : missing(line);
    } else if (line === `table ${TABLE_NAME}` || line === `add table ${TABLE_NAME}`) {
      table ??= EMPTY;
    } else if (line === `delete table ${TABLE_NAME}`) {
      table = undefined;
    } else if (line === `flush table ${TABLE_NAME}`) {
      const { chains, ...rest } = table ?? missing(line);
      table = { ...rest, chains: new Map([...chains.keys()].map((name) => [name, []])) };
    } else if (line === `table ${TABLE_NAME} {`) {
      const end = lines.indexOf("}", at);
      table = declared(table ?? EMPTY, lines.slice(at + 1, end));
      at = end;
    } else {
      table = afterChange(table, parseChange(line));
    }
  }
  return table;
}

const SET = /^\s*set (\S+) \{(.*)\}$/;
const CHAIN = /^\s*chain (\S+) \{$/;

function declared({ sets, types, chains, timers }: Table, lines: readonly string[]): Table {
  const [allSets, allTypes, allChains] = [new Map(sets), new Map(types), new Map(chains)];
  for (let at = 0; at < lines.length; at += 1) {
    const line = lines[at] ?? "";
    const [, set, rest = ""] = SET.exec(line) ?? [];
    const [, chain] = CHAIN.exec(line) ?? [];
    if (set !== undefined) {
      allSets.set(set, elementsOf(/elements = (\{.*?\})/.exec(rest)?.[1] ?? "{}"));
      allTypes.set(set, rest.replace(/elements = \{.*?\}/, ""));
    } else if (chain !== undefined) {
      const end = lines.findIndex((each, index) => index > at && each.trim() === "}");
      const rules = lines.slice(at + 1, end).map((rule) => rule.trim());
      allChains.set(chain, [...(allChains.get(chain) ?? []), ...rules]);
      at = end;
    } else {
      throw new RangeError(`the simulated nft does not know "${line}" in a table`);
    }
  }
  return { sets: allSets, types: allTypes, chains: allChains, timers };
}

const CHANGE = /^(\w+ \w+) inet ringwall (\S+)(?: (\{.*\}))?$/;

function parseChange(line: string): Change {
  const [, verb = line, name = "", braces = "{}"] = CHANGE.exec(line) ?? [];
  return { verb, name, elements: elementsOf(braces) };
}

/** Returns the table after one command of a script or a batch. */
export function afterChange(before: Table | undefined, { verb, name, elements }: Change): Table {
  const refuse = (): never => missing(`${verb} ${TABLE_NAME} ${name}`);
  const table = before ?? refuse();
  const { sets, chains } = table;
  const withElements = (change: (there: readonly string[]) => readonly string[]): Table => ({
    ...table,
    sets: new Map(sets).set(name, change(sets.get(name) ?? refuse())),
  });
  const timers = new Map([...table.timers].filter(([key]) => !key.startsWith(`${name} `)));
  switch (verb) {
    case "add element":
      if (TIMEOUT.test(elements[0] ?? ""))
        return sets.has(name) ? withTimers(table, name, elements) : refuse();
      return withElements((there) => [...new Set([...there, ...elements])]);
    case "delete element":
      return withElements((there) =>
        elements.every((element) => there.includes(element))
          ? there.filter((element) => !elements.includes(element))
          : refuse(),
      );
    case "flush set":
      return { ...withElements(() => []), timers };
    case "delete set":
      return { ...table, timers, sets: without(sets, name) ?? refuse() };
    case "flush chain":
      return chains.has(name) ? { ...table, chains: new Map(chains).set(name, []) } : refuse();
    case "add chain":
      return { ...table, chains: new Map(chains).set(name, chains.get(name) ?? []) };
    case "delete chain":
      return { ...table, chains: without(chains, name) ?? refuse() };
    default:
      throw new RangeError(`the simulated nft does not know "${verb}"`);
  }
}

const TIMEOUT = /^(\d+) timeout (\d+)d(\d+)s(\d+)ms$/;

/** Like an old kernel, it keeps the timeout of an element that is still there. */
function withTimers(table: Table, set: string, elements: readonly string[]): Table {
  const timers = new Map(table.timers);
  for (const element of elements) {
    const [key, days, seconds, ms] = (TIMEOUT.exec(element) ?? []).slice(1).map(Number);
    const endMs = nowMs() + Number(days) * 86_400_000 + Number(seconds) * 1000 + Number(ms);
    if ((timers.get(`${set} ${key}`) ?? 0) <= nowMs()) timers.set(`${set} ${key}`, endMs);
  }
  return { ...table, timers };
}

type Named = ReadonlyMap<string, readonly string[]>;

/** Returns a copy without `name`, or undefined if `name` is not present. */
function without(things: Named, name: string): Named | undefined {
  const rest = new Map(things);
  return rest.delete(name) ? rest : undefined;
}

function elementsOf(braces: string): readonly string[] {
  const inner = braces.slice(1, -1).trim();
  return inner === "" ? [] : inner.split(", ");
}

function missing(line: string): never {
  throw new NoSuchThing(line);
}
