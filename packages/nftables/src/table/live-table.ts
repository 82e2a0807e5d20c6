import { type BodyDigest, EnforcementMode } from "@ringwall/wire";
import {
  BODY_CHAIN,
  CUT_SETS,
  DENIED_SETS,
  holdsPolicyRules,
  INPUT_CHAIN,
  modeOfComment,
  OUTBOUND_DENIED_SETS,
  type TableContents,
} from "./ruleset.ts";

/**
 * A table's structure as nft lists it, without set elements, counter values and handles. Maps
 * `chain NAME`, `set NAME` and so on to the serialized listing.
 */
export type TableStructure = ReadonlyMap<string, string>;

/** The parsed output of `nft -j list table`. */
export interface LiveTable {
  readonly frame: TableStructure;
  /** Digest of the installed policy body. Undefined if the table has no digest chain. */
  readonly body: BodyDigest | undefined;
  /**
   * The mode, read from the last rule of the input chain. Unspecified if that rule is not
   * recognized, the table is dormant, or it has foreign rules, which could accept any traffic.
   */
  readonly mode: EnforcementMode;
  /** `chain comment` of each rule in order. */
  readonly rules: readonly string[];
  /** Elements of each address set or map, by name. */
  readonly members: ReadonlyMap<string, readonly unknown[]>;
  /** Packets per comment in the chains of policy rules. */
  readonly packets: ReadonlyMap<string, bigint>;
  /** Packets per comment in all other chains, summed. */
  readonly otherPackets: ReadonlyMap<string, bigint>;
}

/**
 * Returns the command that lists a table, for use with `-t` (omit set elements). nft 1.0 still fetches the
 * elements (0.2 s for 60,000) unless the command also lists a ruleset. The `arp` ruleset serves
 * that purpose: it is empty on nearly every host, and its output is ignored.
 */
export function terseListCommand(table: string): string {
  return `list ruleset arp ; list table ${table}`;
}

type JsonObject = Readonly<Record<string, unknown>>;

const FLOW_SETS: ReadonlySet<string> = new Set([
  ...Object.values(DENIED_SETS),
  ...Object.values(OUTBOUND_DENIED_SETS),
  ...Object.values(CUT_SETS),
]);

/** Parses the last JSON listing in nft's output. Throws SyntaxError if it is not JSON. */
export function readLiveTable(printed: string): LiveTable {
  const document: unknown = JSON.parse(printed.slice(printed.trimEnd().lastIndexOf("\n") + 1));
  const list = isJsonObject(document) && Array.isArray(document.nftables) ? document.nftables : [];
  const frame = new Map<string, string>();
  const rules: string[] = [];
  const members = new Map<string, readonly unknown[]>();
  const packets = new Map<string, bigint>();
  const otherPackets = new Map<string, bigint>();
  let body: BodyDigest | undefined;
  let mode: EnforcementMode = EnforcementMode.UNSPECIFIED;
  let isChanged = false;
  for (const entry of list) {
    const [[kind, value] = ["", undefined]] = isJsonObject(entry) ? Object.entries(entry) : [];
    if (!isJsonObject(value) || kind === "metainfo") continue;
    const name = stringOrEmpty(value.name);
    if (kind === "chain" && name.startsWith(BODY_CHAIN)) {
      // The cast is safe: the value is only ever compared with a real digest.
      body = name.slice(BODY_CHAIN.length) as BodyDigest;
      continue;
    }
    if ((kind === "set" || kind === "map") && !FLOW_SETS.has(name)) {
      members.set(name, Array.isArray(value.elem) ? value.elem : []);
    }
    // Any flag counts as a change: the agent sets none, and nft releases print the dormant flag
    // differently.
    if (kind === "table") isChanged ||= value.flags !== undefined;
    if (kind === "rule") {
      const comment = stringOrEmpty(value.comment);
      rules.push(`${stringOrEmpty(value.chain)} ${comment}`);
      // A rule without a comment is foreign, except in the agent's route chains.
      isChanged ||= comment === "" && !/^route\d/.test(stringOrEmpty(value.chain));
      if (value.chain === INPUT_CHAIN) mode = modeOfComment(comment);
      const counts = holdsPolicyRules(stringOrEmpty(value.chain)) ? packets : otherPackets;
      counts.set(comment, (counts.get(comment) ?? 0n) + packetsOf(value.expr));
    }
    const part = kind === "rule" ? `chain ${stringOrEmpty(value.chain)}` : `${kind} ${name}`;
    frame.set(part, `${frame.get(part) ?? ""}${JSON.stringify(value, omitVolatileFields)}`);
  }
  if (isChanged) mode = EnforcementMode.UNSPECIFIED;
  return { frame, body, mode, rules, members, packets, otherPackets };
}

/** Returns `chain comment` for each rule of a ruleset, in order. */
export function ruleNames(ruleset: TableContents): readonly string[] {
  return ruleset.chains.flatMap(({ name, rules }) =>
    rules.map((rule) => `${name} ${/ comment "([^"]*)"$/.exec(rule)?.[1] ?? ""}`),
  );
}

/**
 * JSON replacer that drops handles, counter values and set elements, which change in normal
 * operation.
 */
function omitVolatileFields(key: string, value: unknown): unknown {
  if (key === "handle" || key === "elem") return undefined;
  return key === "counter" && isJsonObject(value) ? null : value;
}

function packetsOf(expressions: unknown): bigint {
  for (const expression of Array.isArray(expressions) ? expressions : []) {
    const counter = isJsonObject(expression) ? expression.counter : undefined;
    if (isJsonObject(counter) && typeof counter.packets === "number")
      return BigInt(counter.packets);
  }
  return 0n;
}

function stringOrEmpty(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** True for an object that is not an array. */
export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
