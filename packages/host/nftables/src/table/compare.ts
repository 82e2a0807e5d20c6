import { type AddressRange, parseV4, parseV6, rangeOf } from "@ringwall/addresses";
import { commentOf, isJsonObject, type LiveTable, type TableStructure } from "./live-table.ts";
import {
  type AddressSet,
  type BindingSet,
  changedChains,
  countRules,
  setNames,
  type Table,
} from "./table.ts";

const MAX_EXAMPLES = 3;

/** A ruleset together with the listing of its structure. */
export interface RulesetListing {
  readonly ruleset: Table;
  readonly frame: TableStructure;
}

/**
 * Returns one message per difference between the expected ruleset and the live table. `frame` is
 * the listing of the chains as they were loaded, if known. It is the reference because nft does
 * not print rules as they were written, and the format varies by release. Set elements are compared
 * by the address ranges they cover.
 */
export function findDifferences(
  expected: Table,
  frame: TableStructure | undefined,
  live: LiveTable | undefined,
): readonly string[] {
  const found = [...findStructureDifferences(expected, frame, live)];
  if (live === undefined) return found;
  for (const { name, findDifference } of comparedSets(expected)) {
    const difference = findDifference(live.members.get(name) ?? []);
    if (difference !== undefined) found.push(difference);
  }
  return found;
}

/** Like `findDifferences`, but ignores the elements of named sets. */
export function findStructureDifferences(
  expected: Table,
  frame: TableStructure | undefined,
  live: LiveTable | undefined,
): readonly string[] {
  if (live === undefined) return ["the table is missing"];
  const found: string[] = [];
  if (!matchesModel(expected, live) || differingParts(frame ?? live.frame, live.frame).length > 0) {
    found.push("chains or rules differ");
  } else if (frame === undefined) {
    found.push("chains or rules may have changed since they were loaded");
  }
  if (live.body !== expected.body) found.push("another policy is in force");
  return found;
}

/** A set whose elements the model decides. */
export interface ComparedSet {
  readonly name: string;
  /** Returns a message if the listed elements are not those of the model. */
  findDifference(listed: readonly unknown[]): string | undefined;
}

/** Returns the address sets and the binding sets of a table. */
export function* comparedSets({ addressSets, bindingSets = [] }: Table): Generator<ComparedSet> {
  for (const set of addressSets)
    yield { name: set.name, findDifference: (listed) => memberDifference(set, listed) };
  for (const set of bindingSets)
    yield { name: set.name, findDifference: (listed) => bindingDifference(set, listed) };
}

function bindingDifference(set: BindingSet, listed: readonly unknown[]): string | undefined {
  const { name, entries, read } = set;
  const matching = listed.flatMap(read).filter(([key, rest]) => entries.get(key) === rest);
  const isSame = listed.length === entries.size && matching.length === entries.size;
  return isSame ? undefined : `the addresses in ${name} differ`;
}

/**
 * True if the two listings differ only in chains and sets that an incremental update between the
 * two rulesets has to write.
 */
export function differsOnlyWhereUpdated(before: RulesetListing, after: RulesetListing): boolean {
  const written = new Set([
    ...changedParts(before.ruleset, after.ruleset),
    ...changedParts(after.ruleset, before.ruleset),
  ]);
  return differingParts(before.frame, after.frame).every((part) => written.has(part));
}

/**
 * Returns the chains and sets of `ruleset` that `other` lacks, and the chains whose rules differ.
 */
function changedParts(ruleset: Table, other: Table): readonly string[] {
  const known = new Set(setNames(other));
  return [
    ...changedChains(other, ruleset).map(({ name }) => `chain ${name}`),
    ...setNames(ruleset)
      .filter((name) => !known.has(name))
      .map((name) => `set ${name}`),
  ];
}

function differingParts(one: TableStructure, other: TableStructure): readonly string[] {
  if (one === other) return [];
  const changed = [...one.keys()].filter((part) => one.get(part) !== other.get(part));
  return [...changed, ...[...other.keys()].filter((part) => !one.has(part))];
}

/** True if the live table is active and has the expected sets, chains and rule comments. */
export function matchesModel(expected: Table, live: LiveTable): boolean {
  return (
    !live.isDormant &&
    live.chains.size === expected.chains.length &&
    expected.chains.every(({ name, hook }) => live.chains.get(name) === (hook !== "")) &&
    setNames(expected).every((name) => live.members.has(name)) &&
    hasSameComments(expected, live)
  );
}

/** nft lists chains either in declaration order or by name, so the order of chains is ignored. */
function hasSameComments({ chains }: Table, live: LiveTable): boolean {
  const unmatched = new Map(chains.map(({ name, rules }) => [name, rules.values()]));
  return (
    live.rules.length === countRules(chains) &&
    live.rules.every(({ chain, comment }) => {
      const rule = unmatched.get(chain)?.next().value;
      return rule !== undefined && commentOf(rule) === comment;
    })
  );
}

function memberDifference(set: AddressSet, members: readonly unknown[]): string | undefined {
  if (!set.interval && members.every((member) => typeof member === "string")) {
    const wanted = new Set(set.elements);
    const plain = members.length === wanted.size && members.every((member) => wanted.has(member));
    if (plain) return undefined;
  }
  const bits = set.type === "ipv4_addr" ? 32 : 128;
  const wanted = mergeRanges([...set.elements].map((text) => rangeOfText(text, bits)));
  const there = mergeRanges(members.map((member) => rangeOfMember(member, bits)));
  if (wanted === there) return undefined;
  const texts = new Set(members.map((member) => JSON.stringify(member)));
  const missing = [...set.elements].filter((text) => !texts.has(JSON.stringify(text)));
  const hint = missing.slice(0, MAX_EXAMPLES).join(", ");
  return `set ${set.name} differs: ${members.length} members instead of ${set.elements.length}${set.interval || hint === "" ? "" : `, missing ${hint}`}`;
}

/** Merges adjacent and overlapping ranges, and serializes the result for comparison. */
function mergeRanges(ranges: readonly (AddressRange | undefined)[]): string {
  const sorted = ranges
    .filter((range) => range !== undefined)
    .sort((a, b) => (a.first < b.first ? -1 : a.first > b.first ? 1 : 0));
  const joined: { first: bigint; last: bigint }[] = [];
  for (const { first, last } of sorted) {
    const before = joined.at(-1);
    if (before !== undefined && first <= before.last + 1n) {
      if (last > before.last) before.last = last;
    } else {
      joined.push({ first, last });
    }
  }
  const unread = ranges.length - sorted.length;
  return `${unread} ${joined.map(({ first, last }) => `${first}-${last}`).join(" ")}`;
}

function rangeOfMember(member: unknown, bits: number): AddressRange | undefined {
  if (typeof member === "string") return rangeOfText(member, bits);
  if (!isJsonObject(member)) return undefined;
  if (isJsonObject(member.elem)) return rangeOfMember(member.elem.val, bits);
  if (isJsonObject(member.prefix)) {
    const { addr, len } = member.prefix;
    return typeof addr === "string" && typeof len === "number"
      ? rangeOfText(`${addr}/${len}`, bits)
      : undefined;
  }
  if (Array.isArray(member.range)) {
    const [first, last] = member.range.map((text) =>
      typeof text === "string" ? numberOf(text, bits) : undefined,
    );
    return first === undefined || last === undefined ? undefined : { first, last };
  }
  return undefined;
}

function rangeOfText(text: string, bits: number): AddressRange | undefined {
  const [address = "", length] = text.split("/");
  const number = numberOf(address, bits);
  return number === undefined
    ? undefined
    : rangeOf(number, length === undefined ? bits : Number(length), bits);
}

function numberOf(text: string, bits: number): bigint | undefined {
  if (bits === 128) return parseV6(text);
  const number = parseV4(text);
  return number < 0 ? undefined : BigInt(number);
}
