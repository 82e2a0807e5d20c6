import type { BodyDigest } from "@ringwall/wire";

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
  /** True if the table has any flag. No layout sets one. */
  readonly isDormant: boolean;
  /** For each chain, whether it is a base chain. */
  readonly chains: ReadonlyMap<string, boolean>;
  readonly rules: readonly LiveRule[];
  /** The elements of each set or map by its name, in the form that `nft -j -n` prints. */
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

/** Returns the comment at the end of a rule, or an empty string. */
export function commentOf(rule: string): string {
  return / comment "([^"]*)"$/.exec(rule)?.[1] ?? "";
}

/** True for an object that is not an array. */
export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
