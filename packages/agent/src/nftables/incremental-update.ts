import type { ListDifference } from "@ringwall/nftables";
import {
  type AddressSet,
  BODY_CHAIN,
  type Chain,
  changedChains,
  countElements,
  countRules,
  isSameChain,
  type Ruleset,
  TABLE,
  type TableContents,
  tableScript,
} from "@ringwall/nftables";
import type { Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { type CompileOptions, compileRuleset } from "./compile.ts";

/** An incremental update from one ruleset to another. */
export interface IncrementalUpdate {
  readonly ruleset: Ruleset;
  /**
   * The transactions to run, in order. A packet can see one set before a transaction and the next
   * set after it, so changes that must be visible first have a transaction of their own.
   */
  readonly transactions: readonly string[];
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
 * Computes the incremental update from the installed ruleset to a policy. No packet that both
 * policies deny gets through in between. Returns undefined if a full load is cheaper, or if the
 * update could drop allowed packets. Throws the same errors as `compileRuleset`.
 */
export function planIncrementalUpdate(
  policy: Canonical<WorkloadPolicy>,
  options: CompileOptions,
  from: Ruleset,
): IncrementalUpdate | undefined {
  const { rules, addressSets } = from;
  const keep = new Set(addressSets.map(({ name }) => name));
  const alike = compileRuleset(policy, options, { rules, keep });
  if (isSameStructure(from, alike)) {
    const update = updateMembers(from, alike);
    if (update !== undefined || !alike.hasDenyOrPass) return update;
  }
  // When rules change, a set whose elements also change gets a new name. A packet still traversing
  // the old chains then finds its address in the old set.
  return updateRules(from, compileRuleset(policy, options, { rules }));
}

/**
 * Changes set elements in place. Deny sets grow first and shrink last, so that they cover the peers
 * of both policies while the allow sets change.
 */
function updateMembers(from: Ruleset, to: Ruleset): IncrementalUpdate | undefined {
  const changes = elementChanges(from, to);
  const size = countChanges(changes);
  if (isMostOf(size, to)) return undefined;
  const denying = changes.filter(({ set }) => set.denies === true);
  const allowing = changes.filter(({ set }) => set.denies !== true);
  const addsAhead = mayMiss(allowing);
  // An interval set rejects a new prefix until the prefixes it overlaps are deleted.
  if (denying.some(isExchange) || (addsAhead && allowing.some(isExchange))) return undefined;
  const steps = [
    additions(denying),
    ...(addsAhead
      ? [additions(allowing), removals(allowing)]
      : [[...removals(allowing), ...additions(allowing)]]),
    removals(denying),
  ].filter((commands) => commands.length > 0);
  // The digest changes last, so that the table never claims a policy that it has only in part.
  const last = [...structureChanges(from, to, changedChains(from, to)), ...(steps.pop() ?? [])];
  return { ruleset: to, transactions: [...steps, last].map(toScript), isOfMembers: true, size };
}

/** Switches to other chains and sets in one transaction. */
function updateRules(from: Ruleset, to: Ruleset): IncrementalUpdate | undefined {
  const changes = elementChanges(from, to);
  const members = countChanges(changes);
  if (!to.hasDenyOrPass && isMostOf(members, to)) return undefined;
  const inPlace = changes.filter(({ isNew }) => !isNew);
  const created = changes.filter(({ isNew }) => isNew).map(({ set }) => set);
  // A new interval set is briefly empty (see load-guard.ts), so it must exist before its rule.
  const [early, late] = to.hasDenyOrPass ? [created, []] : [[], created];
  const written = changedChains(from, to);
  const kept = new Set(from.flowSets.map(({ name }) => name));
  const main = [
    ...structureChanges(from, to, written, late),
    // Delete before adding, so that a prefix can replace one that it overlaps.
    ...removals(inPlace),
    ...additions(inPlace),
    // Flows denied under the old rules say nothing about the new rules, so flush them.
    ...to.flowSets
      .filter(({ name, holdsDenied }) => holdsDenied && kept.has(name))
      .map(({ name }) => `flush set ${TABLE} ${name}`),
  ];
  const ahead =
    early.length === 0 ? [] : [tableScript({ addressSets: early, flowSets: [], chains: [] })];
  const size = members + countRules(written);
  return { ruleset: to, transactions: [...ahead, toScript(main)], isOfMembers: false, size };
}

/**
 * Returns the commands that write `chains`, declare `addressSets` and delete what `to` lacks. Changed
 * chains are flushed before anything they reference is deleted, and refilled last.
 */
export function structureChanges(
  from: TableContents,
  to: TableContents,
  chains: readonly Chain[],
  addressSets: readonly AddressSet[] = [],
  table = TABLE,
): string[] {
  const names = new Set([...to.chains, ...to.addressSets, ...to.flowSets].map(({ name }) => name));
  const before = new Set([...from.chains, ...from.flowSets].map(({ name }) => name));
  const flowSets = to.flowSets.filter(({ name }) => !before.has(name));
  const gone = from.chains.filter(({ name }) => !names.has(name));
  const emptied = [
    ...gone.filter(({ rules }) => rules.length > 0),
    ...chains.filter(({ name }) => before.has(name)),
  ];
  return [
    ...emptied.map(({ name }) => `flush chain ${table} ${name}`),
    ...gone.map(({ name }) => `delete chain ${table} ${name}`),
    ...[...from.addressSets, ...from.flowSets]
      .filter(({ name }) => !names.has(name))
      .map(({ name }) => `delete set ${table} ${name}`),
    ...(chains.length + addressSets.length === 0
      ? []
      : [tableScript({ addressSets, flowSets, chains }, table)]),
  ];
}

function countChanges(changes: readonly SetChange[]): number {
  return changes.reduce((sum, { removed, added }) => sum + removed.length + added.length, 0);
}

/** True if so many elements change that writing the sets from scratch is cheaper. */
function isMostOf(changed: number, { addressSets }: Ruleset): boolean {
  return changed > countElements(addressSets) / 2 + ALWAYS_INCREMENTAL_LIMIT;
}

function additions(changes: readonly SetChange[]): string[] {
  return changes.flatMap(({ set, added }) => elementCommands("add", set.name, added));
}

function removals(changes: readonly SetChange[]): string[] {
  return changes.flatMap(({ set, removed }) => elementCommands("delete", set.name, removed));
}

/** Joins commands into the script of one transaction. */
export function toScript(commands: readonly string[]): string {
  return [...commands, ""].join("\n");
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

/** Returns the command that adds or deletes elements, or no command if there are none. */
export function elementCommands(
  verb: "add" | "delete",
  set: string,
  elements: readonly string[],
  table = TABLE,
): readonly string[] {
  return elements.length === 0
    ? []
    : [`${verb} element ${table} ${set} { ${elements.join(", ")} }`];
}
