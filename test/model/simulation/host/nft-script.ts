/** A simulated nftables table. */
export interface Table {
  /** Elements of each set. */
  readonly sets: ReadonlyMap<string, readonly string[]>;
  /** Rules of each chain. */
  readonly chains: ReadonlyMap<string, readonly string[]>;
}

/** The script refers to a missing object or creates an existing one, so nft rejects all of it. */
export class NoSuchThing extends Error {}

const NAME = "inet ringwall";
const EMPTY: Table = { sets: new Map(), chains: new Map() };

/**
 * Applies an agent's nft script as one transaction and returns the resulting table. Throws
 * RangeError for an unsupported statement, so that none is silently skipped.
 */
export function afterScript(before: Table | undefined, script: string): Table | undefined {
  let table = before;
  const lines = script.split("\n").filter((line) => line.trim() !== "");
  for (let at = 0; at < lines.length; at += 1) {
    const line = lines[at] ?? "";
    if (line === `create table ${NAME}`) {
      table = table === undefined ? EMPTY : missing(line);
    } else if (line === `table ${NAME}` || line === `add table ${NAME}`) {
      table ??= EMPTY;
    } else if (line === `delete table ${NAME}`) {
      table = undefined;
    } else if (line === `flush table ${NAME}`) {
      const { sets, chains } = table ?? missing(line);
      table = { sets, chains: new Map([...chains.keys()].map((name) => [name, []])) };
    } else if (line === `table ${NAME} {`) {
      const end = lines.indexOf("}", at);
      table = declared(table ?? EMPTY, lines.slice(at + 1, end));
      at = end;
    } else {
      table = changed(table, line);
    }
  }
  return table;
}

const SET = /^\s*set (\S+) \{(.*)\}$/;
const CHAIN = /^\s*chain (\S+) \{$/;

function declared({ sets, chains }: Table, lines: readonly string[]): Table {
  const [allSets, allChains] = [new Map(sets), new Map(chains)];
  for (let at = 0; at < lines.length; at += 1) {
    const line = lines[at] ?? "";
    const [, set, rest = ""] = SET.exec(line) ?? [];
    const [, chain] = CHAIN.exec(line) ?? [];
    if (set !== undefined) {
      allSets.set(set, elementsOf(/elements = (\{.*?\})/.exec(rest)?.[1] ?? "{}"));
    } else if (chain !== undefined) {
      const end = lines.findIndex((each, index) => index > at && each.trim() === "}");
      const rules = lines.slice(at + 1, end).map((rule) => rule.trim());
      allChains.set(chain, [...(allChains.get(chain) ?? []), ...rules]);
      at = end;
    } else {
      throw new RangeError(`the simulated nft does not know "${line}" in a table`);
    }
  }
  return { sets: allSets, chains: allChains };
}

const CHANGE = /^(\w+ \w+) inet ringwall (\S+)(?: (\{.*\}))?$/;

function changed(table: Table | undefined, line: string): Table {
  const [, verb, name = "", braces = "{}"] = CHANGE.exec(line) ?? [];
  const { sets, chains } = table ?? missing(line);
  const elements = () => sets.get(name) ?? missing(line);
  switch (verb) {
    case "add element":
      return {
        sets: new Map(sets).set(name, [...new Set([...elements(), ...elementsOf(braces)])]),
        chains,
      };
    case "delete element": {
      const gone = elementsOf(braces);
      const there = elements();
      if (gone.some((element) => !there.includes(element))) missing(line);
      return {
        sets: new Map(sets).set(
          name,
          there.filter((element) => !gone.includes(element)),
        ),
        chains,
      };
    }
    case "flush set":
      elements();
      return { sets: new Map(sets).set(name, []), chains };
    case "delete set":
      return { sets: without(sets, name) ?? missing(line), chains };
    case "flush chain":
      return chains.has(name) ? { sets, chains: new Map(chains).set(name, []) } : missing(line);
    case "add chain":
      return { sets, chains: new Map(chains).set(name, chains.get(name) ?? []) };
    case "delete chain":
      return { sets, chains: without(chains, name) ?? missing(line) };
    default:
      throw new RangeError(`the simulated nft does not know "${line}"`);
  }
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
