import type { Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { type CompileOptions, compileRuleset } from "./compile.ts";
import type { ListDifference } from "./list-difference.ts";
import {
  type AddressSet,
  BODY_CHAIN,
  type Chain,
  changedChains,
  countMembers,
  countRules,
  DENIED_SETS,
  isSameChain,
  type Ruleset,
  TABLE,
} from "./ruleset.ts";
import { tableScript } from "./script.ts";

/** How one ruleset becomes another at the cost of what differs. */
export interface Step {
  readonly ruleset: Ruleset;
  /**
   * A transaction that has to come before: members that join a set before they leave another one. Empty
   * if there are none.
   */
  readonly ahead: string;
  /** One transaction: packets see the former ruleset or this one, never a part. */
  readonly script: string;
  /** True if chains and sets stay, and only members of sets come and go. */
  readonly isOfMembers: boolean;
  /** Members that it adds and deletes, and rules that it writes. */
  readonly size: number;
}

/** Members of which a step may change any share: a whole load is not cheaper. */
const ALWAYS_STEPPED = 16;

/**
 * The step from the ruleset in force to a policy; undefined where so much changes that a whole load is
 * cheaper, or where a step could lose packets. Throws as `compileRuleset` does.
 */
export function stepTo(
  policy: Canonical<WorkloadPolicy>,
  options: CompileOptions,
  from: Ruleset,
): Step | undefined {
  const { allowed, addressSets } = from;
  const keep = new Set(addressSets.map(({ name }) => name));
  const alike = compileRuleset(policy, options, { allowed, keep });
  const isOfMembers = isSameFrame(from, alike);
  // A packet on its way through the former chains still finds its address in the former sets: a set
  // whose members change together with the rules is another set.
  const ruleset = isOfMembers ? alike : compileRuleset(policy, options, { allowed });
  const changes = memberChanges(from, ruleset);
  const members = changes.reduce(
    (sum, { removed, added }) => sum + removed.length + added.length,
    0,
  );
  if (members > countMembers(ruleset.addressSets) / 2 + ALWAYS_STEPPED) return undefined;
  const inPlace = changes.filter(({ isNew }) => !isNew);
  const isAhead = isOfMembers && mayMiss(inPlace);
  // A prefix can't join before those that it overlaps have left.
  if (isAhead && inPlace.some(isExchange)) return undefined;
  const additions = inPlace.flatMap(({ set, added }) => element("add", set.name, added));
  // What was denied by other rules says nothing of these.
  const emptied = isOfMembers ? {} : DENIED_SETS;
  const written = changedChains(from, ruleset);
  const script = [
    ...frameChanges(from, ruleset, written),
    // Deletions before additions, so that a prefix can take another's place.
    ...inPlace.flatMap(({ set, removed }) => element("delete", set.name, removed)),
    ...(isAhead ? [] : additions),
    ...Object.values(emptied).map((name) => `flush set ${TABLE} ${name}`),
    "",
  ].join("\n");
  const ahead = isAhead ? [...additions, ""].join("\n") : "";
  return { ruleset, ahead, script, isOfMembers, size: members + countRules(written) };
}

/** Chains that differ are emptied before anything that they name is deleted, and filled at last. */
function frameChanges(from: Ruleset, to: Ruleset, chains: readonly Chain[]): string[] {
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

/** True if they differ in members of sets and in the body's digest at most. A set's name says its kind. */
function isSameFrame(from: Ruleset, to: Ruleset): boolean {
  return (
    from.addressSets.length === to.addressSets.length &&
    from.chains.length === to.chains.length &&
    to.addressSets.every(({ name }, index) => name === from.addressSets[index]?.name) &&
    to.chains.every(
      (chain, index) => chain.name.startsWith(BODY_CHAIN) || isSameChain(from.chains[index], chain),
    )
  );
}

/** What comes into a set and leaves it. */
interface SetChange extends ListDifference {
  readonly set: AddressSet;
  readonly isNew: boolean;
}

/** In the order in which packets ask the sets. */
function memberChanges(from: Ruleset, to: Ruleset): readonly SetChange[] {
  const before = new Map(from.addressSets.map(({ name, elements }) => [name, elements]));
  return to.addressSets.map((set) => {
    const former = before.get(set.name);
    return former === undefined
      ? { set, isNew: true, removed: [], added: [...set.elements] }
      : { set, isNew: false, ...set.elements.since(former) };
  });
}

/**
 * True if an address may leave a set for one that packets ask before it. The kernel turns to new members
 * between two questions of a packet, too, which would then find the address in neither. Which addresses
 * prefixes have in common is not looked at.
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
