import type { BodyDigest } from "@ringwall/wire";
import { BODY_CHAIN } from "./table.ts";

/**
 * A table's listed structure, without set elements, counter values and handles. Maps
 * `chain NAME`, `set NAME` and so on to the serialized listing.
 */
export type TableStructure = ReadonlyMap<string, string>;

/** A table as the kernel holds it. */
export interface LiveTable {
  readonly frame: TableStructure;
  /** Digest of the installed policy body. Undefined if the table has no digest chain. */
  readonly body: BodyDigest | undefined;
  /** True if the table has any flag. No layout sets one, and nft releases print `dormant` differently. */
  readonly isDormant: boolean;
  /** For each chain, whether it is a base chain. */
  readonly chains: ReadonlyMap<string, boolean>;
  readonly rules: readonly LiveRule[];
  /** Elements of each set or map, by name. */
  readonly members: ReadonlyMap<string, readonly unknown[]>;
}

/** The comment of a rule that repeats the one before it for IPv6. Both count as one rule. */
export const TWIN_COMMENT = "the same for IPv6";

/** A listed rule. */
export interface LiveRule {
  readonly chain: string;
  readonly comment: string;
  /** 0 if the rule has no counter. */
  readonly packets: bigint;
}

/**
 * Returns the command that lists a table or a chain, for use with `-t` (omit set elements). nft 1.0 still fetches the
 * elements (0.2 s for 60,000) unless the command also lists a ruleset. The `arp` ruleset serves
 * that purpose: it is empty on nearly every host, and its output is ignored.
 */
export function terseListCommand(name: string, kind: "table" | "chain" = "table"): string {
  return `list ruleset arp ; list ${kind} ${name}`;
}

/** Returns the last JSON listing in nft's output. */
export function lastListing(printed: string): string {
  return printed.slice(printed.trimEnd().lastIndexOf("\n") + 1);
}

type JsonObject = Readonly<Record<string, unknown>>;

/** Parses the last JSON listing in nft's output. Throws SyntaxError if it is not JSON. */
export function readLiveTable(printed: string): LiveTable {
  const json = lastListing(printed);
  // nft 1.0.6 can stop printing at the flag of a dormant table, and still exit with 0.
  const isCutOff = json.trimEnd().endsWith('"flags":');
  const document: unknown = JSON.parse(isCutOff ? `${json} "dormant"}}]}` : json);
  const list = isJsonObject(document) && Array.isArray(document.nftables) ? document.nftables : [];
  const builder = new LiveTableBuilder();
  for (const entry of list.filter(isJsonObject)) {
    for (const object of Object.entries(entry)) builder.add(object);
  }
  return builder.table;
}

/** An entry of nft's JSON listing, such as `["chain", { name: "input" }]`. */
export type ListedObject = readonly [kind: string, value: unknown];

/** Collects the objects of one table. */
export class LiveTableBuilder {
  readonly #frame = new Map<string, string>();
  readonly #rules: LiveRule[] = [];
  readonly #members = new Map<string, readonly unknown[]>();
  readonly #chains = new Map<string, boolean>();
  #body: BodyDigest | undefined;
  #isDormant = false;

  get table(): LiveTable {
    return {
      frame: this.#frame,
      body: this.#body,
      isDormant: this.#isDormant,
      chains: this.#chains,
      rules: this.#rules,
      members: this.#members,
    };
  }

  add([kind, value]: ListedObject): void {
    if (!isJsonObject(value) || kind === "metainfo") return;
    const name = stringOrEmpty(value.name);
    if (kind === "chain" && name.startsWith(BODY_CHAIN)) {
      // The cast is safe: the value is only ever compared with a real digest.
      this.#body = name.slice(BODY_CHAIN.length) as BodyDigest;
      return;
    }
    if (kind === "set" || kind === "map") {
      this.#members.set(name, Array.isArray(value.elem) ? value.elem : []);
    }
    if (kind === "table") this.#isDormant = value.flags !== undefined;
    if (kind === "chain") this.#chains.set(name, value.hook !== undefined);
    const chain = stringOrEmpty(value.chain);
    if (kind === "rule") {
      const comment = stringOrEmpty(value.comment);
      const first = comment === TWIN_COMMENT ? this.#rules.pop() : undefined;
      this.#rules.push({
        chain,
        comment,
        ...first,
        packets: (first?.packets ?? 0n) + packetsOf(value.expr),
      });
    }
    const part = kind === "rule" ? `chain ${chain}` : `${kind} ${name}`;
    const text = JSON.stringify(value, omitVolatileFields);
    this.#frame.set(part, `${this.#frame.get(part) ?? ""}${text}`);
  }
}

/** Returns the comment at the end of a rule, or an empty string. */
export function commentOf(rule: string): string {
  return / comment "([^"]*)"$/.exec(rule)?.[1] ?? "";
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
