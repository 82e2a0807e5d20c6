/** A table as the kernel has dumped it. Decoding it takes longer than the dump, and needs no kernel. */

import {
  type Attributes,
  attributesOf,
  readAttributes,
  readList,
  readNumber,
  readString,
} from "@ringwall/netlink";
import type { BodyDigest } from "@ringwall/wire";
import { isSignatureChain } from "../driver/signatures.ts";
import { forEachYielding } from "../table/for-each-yielding.ts";
import { type LiveRule, type LiveTable, TWIN_COMMENT } from "../table/live-table.ts";
import { BODY_CHAIN } from "../table/table.ts";
import { CHAIN, RULE, readComment, readPackets, SET, SET_FLAG, serialize } from "./messages.ts";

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
  const frame = new Map([[`table ${raw.name}`, `${raw.flags}`]]);
  const members = new Map<string, readonly unknown[]>();
  const chains = new Map<string, boolean>();
  const rules: LiveRule[] = [];
  let body: BodyDigest | undefined;
  await forEachYielding(raw.sets, ([name, set]) => {
    const kind = readNumber(set[SET.flags]) & SET_FLAG.map ? "map" : "set";
    frame.set(`${kind} ${name}`, serialize(set, Object.values(SET_DECLARATION)));
    members.set(name, raw.members.get(name) ?? []);
  });
  await forEachYielding(raw.chains, (chain) => {
    const name = readString(chain[CHAIN.name]);
    const hasHook = chain[CHAIN.hook] !== undefined;
    // A hook or a rule still makes a chain of these names count as drift.
    if (isSignatureChain(name) && !hasHook) return;
    if (name.startsWith(BODY_CHAIN) && !hasHook) {
      // The cast is safe: the value is only ever compared with a real digest.
      body = name.slice(BODY_CHAIN.length) as BodyDigest;
      return;
    }
    frame.set(`chain ${name}`, serialize(chain, Object.values(CHAIN)));
    chains.set(name, hasHook);
  });
  await forEachYielding(raw.rules, (message) => {
    const { code, ...rule } = decodeRule(attributesOf(message), raw.anonymous);
    const part = `chain ${rule.chain}`;
    frame.set(part, `${frame.get(part) ?? ""}\n${code} ${JSON.stringify(rule.comment)}`);
    const first = rule.comment === TWIN_COMMENT ? rules.pop() : undefined;
    rules.push(first ? { ...first, packets: first.packets + rule.packets } : rule);
  });
  for (const name of raw.objects) frame.set(`object ${name}`, "");
  return { frame, body, isDormant: raw.flags !== 0, chains, rules, members };
}

/** The kernel numbers anonymous sets differently in each load, so their elements replace their names. */
function decodeRule(
  rule: Attributes,
  anonymous: RawTable["anonymous"],
): LiveRule & { readonly code: string } {
  const expressions = readList(rule[RULE.expressions]);
  const code = expressions.map(([, nameBytes, data]) => {
    const name = readString(nameBytes);
    if (name === "counter") return name;
    if (name !== "lookup") return `${name} ${data?.toString("base64")}`;
    const lookup = readAttributes(data);
    const set = readString(lookup[1]);
    return `${name} ${anonymous.get(set)?.elements ?? set} ${serialize(lookup, Object.values(LOOKUP))}`;
  });
  return {
    chain: readString(rule[RULE.chain]),
    comment: readComment(rule[RULE.userData]) ?? "",
    packets: BigInt(readPackets(expressions) ?? 0),
    code: code.join(),
  };
}
