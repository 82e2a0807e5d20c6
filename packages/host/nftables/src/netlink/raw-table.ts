/** A table as the kernel has dumped it. Decoding it takes longer than the dump, and needs no kernel. */
import { isSignatureChain } from "../driver/signatures.ts";
import { forEachYielding } from "../table/for-each-yielding.ts";
import { type ListedObject, type LiveTable, LiveTableBuilder } from "../table/live-table.ts";
import {
  type Attributes,
  attributesOf,
  CHAIN,
  readAttributes,
  readComment,
  readList,
  readNumber,
  readPackets,
  readString,
  SET,
  SET_FLAG,
  serialize,
} from "./messages.ts";

const RULE = { chain: 2, expressions: 4, userData: 7 } as const;
const LOOKUP = { source: 2, destination: 3, flags: 5 } as const;
const { handle: _, ...SET_DECLARATION } = SET;

/** A set that is part of a rule. Its elements cannot change, and its handle is never used again. */
export interface AnonymousSet {
  readonly handle: number;
  readonly elements: string;
}

export interface RawTable {
  readonly name: string;
  readonly handle: number;
  readonly flags: number;
  /** The declarations of the named sets and maps. */
  readonly sets: ReadonlyMap<string, Attributes>;
  /** The elements of those that were read. */
  readonly members: LiveTable["members"];
  readonly anonymous: ReadonlyMap<string, AnonymousSet>;
  readonly chains: readonly Attributes[];
  readonly rules: readonly Buffer[];
  /** The names of stateful objects and flowtables. */
  readonly objects: readonly string[];
}

/** Decodes a table in slices, so that a large one delays no other work. */
export async function decodeTable(raw: RawTable): Promise<LiveTable> {
  const builder = new LiveTableBuilder();
  await forEachYielding(decodeObjects(raw), (object) => builder.add(object));
  return builder.table;
}

function* decodeObjects(raw: RawTable): Generator<ListedObject> {
  yield ["table", { name: raw.name, flags: raw.flags || undefined }];
  for (const [name, set] of raw.sets) {
    const kind = readNumber(set[SET.flags]) & SET_FLAG.map ? "map" : "set";
    const declaration = serialize(set, Object.values(SET_DECLARATION));
    yield [kind, { name, declaration, elem: raw.members.get(name) }];
  }
  for (const chain of raw.chains) {
    const name = readString(chain[CHAIN.name]);
    // A hook or a rule still makes a chain of that name count as drift.
    if (isSignatureChain(name) && chain[CHAIN.hook] === undefined) continue;
    const declaration = serialize(chain, Object.values(CHAIN));
    yield ["chain", { name, declaration, hook: chain[CHAIN.hook] && true }];
  }
  for (const rule of raw.rules) yield decodeRule(attributesOf(rule), raw.anonymous);
  for (const name of raw.objects) yield ["object", { name }];
}

/** The kernel numbers anonymous sets differently in each load, so their elements replace their names. */
function decodeRule(rule: Attributes, anonymous: RawTable["anonymous"]): ListedObject {
  const expressions = readList(rule[RULE.expressions]);
  const code = expressions.map(([, nameBytes, data]) => {
    const name = readString(nameBytes);
    if (name === "counter") return name;
    if (name !== "lookup") return `${name} ${data?.toString("base64")}`;
    const lookup = readAttributes(data);
    const set = readString(lookup[1]);
    return `${name} ${anonymous.get(set)?.elements ?? set} ${serialize(lookup, Object.values(LOOKUP))}`;
  });
  const chain = readString(rule[RULE.chain]);
  const expr = [{ counter: { packets: readPackets(expressions) } }];
  return ["rule", { chain, comment: readComment(rule[RULE.userData]), code: code.join(), expr }];
}
