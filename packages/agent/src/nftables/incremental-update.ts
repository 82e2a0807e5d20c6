import type { Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { type CompileOptions, compileRuleset } from "./compile.ts";
import type { ListDifference } from "./list-difference.ts";
import {
  type AddressSet,
  BODY_CHAIN,
  type Chain,
  changedChains,
  countElements,
  countRules,
  DENIED_SETS,
  isSameChain,
  type Ruleset,
  TABLE,
} from "./ruleset.ts";
import { tableScript } from "./script.ts";

/** An incremental update from one ruleset to another. */
export interface IncrementalUpdate {
  readonly ruleset: Ruleset;
  /**
   * A transaction to run before `script`. It adds elements to their new set before they leave the
   * old one. Empty if not needed.
   */
  readonly ahead: string;
  /** The main transaction. Packets see either the old ruleset or the new one, never a mix. */
  readonly script: string;
  /** True if only set elements change, and the rules and set declarations stay the same. */
  readonly isOfMembers: boolean;
  /** Number of elements added or deleted, plus rules written. */
  readonly size: number;
}

/**
 * A change of up to this many elements is never cheaper as a full load, however small the sets are.
 */
const ALWAYS_INCREMENTAL_LIMIT = 16;

/**
 * Computes the incremental update from the installed ruleset to a policy. Returns undefined if a
 * full load is cheaper, or if the update could drop allowed packets. Throws the same errors as
 * `compileRuleset`.
 */
export function planIncrementalUpdate(
  policy: Canonical<WorkloadPolicy>,
  options: CompileOptions,
  from: Ruleset,
): IncrementalUpdate | undefined {
  const { allowed, addressSets } = from;
  const keep = new Set(addressSets.map(({ name }) => name));
  const alike = compileRuleset(policy, options, { allowed, keep });
  const isOfMembers = isSameStructure(from, alike);
  // When rules change, a set whose elements also change gets a new name. A packet still traversing
  // the old chains then finds its address in the old set.
  const ruleset = isOfMembers ? alike : compileRuleset(policy, options, { allowed });
  const changes = elementChanges(from, ruleset);
  const members = changes.reduce(
    (sum, { removed, added }) => sum + removed.length + added.length,
    0,
  );
  if (members > countElements(ruleset.addressSets) / 2 + ALWAYS_INCREMENTAL_LIMIT) return undefined;
  const inPlace = changes.filter(({ isNew }) => !isNew);
  const isAhead = isOfMembers && mayMiss(inPlace);
  // An interval set rejects a new prefix until the prefixes it overlaps are deleted.
  if (isAhead && inPlace.some(isExchange)) return undefined;
  const additions = inPlace.flatMap(({ set, added }) => element("add", set.name, added));
  // Flows denied under the old rules say nothing about the new rules, so flush them.
  const emptied = isOfMembers ? {} : DENIED_SETS;
  const written = changedChains(from, ruleset);
  const script = [
    ...structureChanges(from, ruleset, written),
    // Delete before adding, so that a prefix can replace one that it overlaps.
    ...inPlace.flatMap(({ set, removed }) => element("delete", set.name, removed)),
    ...(isAhead ? [] : additions),
    ...Object.values(emptied).map((name) => `flush set ${TABLE} ${name}`),
    "",
  ].join("\n");
  const ahead = isAhead ? [...additions, ""].join("\n") : "";
  return { ruleset, ahead, script, isOfMembers, size: members + countRules(written) };
}

/**
 * Returns the commands that change chains and set declarations. Changed chains are flushed before
 * anything they reference is deleted, and refilled last.
 */
function structureChanges(from: Ruleset, to: Ruleset, chains: readonly Chain[]): string[] {
  const names = new Set([...to.chains, ...to.addressSets].map(({ name }) => name));
  const before = new Set(from.chains.map(({ name }) => name));
  const known = new Set(from.addressSets.map(({ name }) => name));
  const addressSets = to.addressSets.filter(({ name }) => !known.has(name));
  const gone = from.chains.filter(({ name }) => !names.has(name));
  const emptied = [
    ...gone.filter(({ rules }) => rules.length > 0),
    ...chains.filter(({ name }) => before.has(name)),
  ];
  return [
    ...emptied.map(({ name }) => `flush chain ${TABLE} ${name}`),
    ...gone.map(({ name }) => `delete chain ${TABLE} ${name}`),
    ...from.addressSets
      .filter(({ name }) => !names.has(name))
      .map(({ name }) => `delete set ${TABLE} ${name}`),
    ...(chains.length + addressSets.length === 0
      ? []
      : [tableScript({ addressSets, flowSets: [], chains })]),
  ];
}

/**
 * True if the rulesets differ at most in set elements and body digest. Comparing set names is
 * enough, because a name encodes the set's kind.
 */
function isSameStructure(from: Ruleset, to: Ruleset): boolean {
  return (
    from.addressSets.length === to.addressSets.length &&
    from.chains.length === to.chains.length &&
    to.addressSets.every(({ name }, index) => name === from.addressSets[index]?.name) &&
    to.chains.every(
      (chain, index) => chain.name.startsWith(BODY_CHAIN) || isSameChain(from.chains[index], chain),
    )
  );
}

/** The elements added to and removed from one set. */
interface SetChange extends ListDifference {
  readonly set: AddressSet;
  readonly isNew: boolean;
}

/** Returns the changes per set, in the order in which packets are matched against the sets. */
function elementChanges(from: Ruleset, to: Ruleset): readonly SetChange[] {
  const before = new Map(from.addressSets.map(({ name, elements }) => [name, elements]));
  return to.addressSets.map((set) => {
    const former = before.get(set.name);
    return former === undefined
      ? { set, isNew: true, removed: [], added: [...set.elements] }
      : { set, isNew: false, ...set.elements.diffSince(former) };
  });
}

/**
 * True if an address may move to a set that packets are matched against earlier. The kernel can
 * switch to the new elements between two lookups for one packet, which would then miss in both
 * sets. The check is conservative: it assumes that any prefix may overlap.
 */
function mayMiss(changes: readonly SetChange[]): boolean {
  const hosts = new Set<string>();
  const joined = { ipv4_addr: { any: false, net: false }, ipv6_addr: { any: false, net: false } };
  for (const { set, removed, added } of changes) {
    const { any, net } = joined[set.type];
    if (removed.length > 0 && (set.interval ? any : net)) return true;
    if (removed.some((text) => hosts.has(text))) return true;
    if (added.length === 0) continue;
    joined[set.type] = { any: true, net: net || set.interval };
    for (const text of added) hosts.add(text);
  }
  return false;
}

function isExchange({ set, removed, added }: SetChange): boolean {
  return set.interval && removed.length > 0 && added.length > 0;
}

function element(
  verb: "add" | "delete",
  set: string,
  elements: readonly string[],
): readonly string[] {
  return elements.length === 0
    ? []
    : [`${verb} element ${TABLE} ${set} { ${elements.join(", ")} }`];
}
