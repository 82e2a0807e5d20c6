/** Orders the changes to the peers of allow, deny and pass rules. */
import { RuleAction } from "@ringwall/wire";
import { type Command, changeElements, type Transaction } from "../table/commands.ts";
import type { ListDifference } from "../table/list-difference.ts";
import type { AddressSet, Table } from "../table/table.ts";

/** The elements added to and removed from one set. */
export interface SetChange extends ListDifference {
  readonly set: AddressSet;
}

/** Commands for the transaction before the rules switch, and for the transactions after that. */
export interface PeerSteps {
  readonly tighten: Transaction;
  /** Changes the peers of pass rules. That can both open and close, so it counts as the switch. */
  readonly pass: Transaction;
  readonly loosen: readonly Transaction[];
}

/**
 * Deny sets grow first and shrink last. Allow sets shrink first, except that a peer that moves
 * between them stays in one at all times. Returns undefined if no order is safe.
 */
export function planPeerSteps(
  from: Table,
  to: Table,
  changes: readonly SetChange[],
  switchesRules: boolean,
): PeerSteps | undefined {
  const of = (action: RuleAction) => changes.filter(({ set }) => set.action === action);
  const [allowing, denying] = [of(RuleAction.ALLOW), of(RuleAction.DENY)];
  const passing = of(RuleAction.PASS);
  if (passing.length > 0 && (switchesRules || !isAtomic(passing))) return undefined;
  const pass = replacements(passing);
  const movesAhead = mayMiss(allowing);
  const changesSet = movesAhead || mayMiss(allowing.toReversed());
  const addsFirst = to.hasOrderedSets === true ? movesAhead : changesSet;
  const exchanges = allowing.some(isExchange);
  // An interval set rejects a new prefix until the prefixes it overlaps are deleted.
  if (denying.some(isExchange) || (exchanges && addsFirst)) return undefined;
  // A local peer always leaves first: its old rules and another's new rules could together admit it.
  const isLocal = (peer: string) => from.isLocalPeer?.(peer) || to.isLocalPeer?.(peer) || false;
  // Without either, one transaction can both remove and add.
  const needsOrder = denying.length > 0 || allowing.some(({ removed }) => removed.some(isLocal));
  const allLeaveFirst =
    switchesRules || pass.length > 0 || (needsOrder && !changesSet && !exchanges);
  const leavesFirst = (peer: string) => allLeaveFirst || isLocal(peer);
  const tighten = [...additions(denying), ...removals(allowing, leavesFirst)];
  const joining = additions(allowing);
  const leaving = removals(allowing, (peer) => !leavesFirst(peer));
  const undenied = removals(denying);
  if (leaving.length === 0) return { tighten, pass, loosen: [[...joining, ...undenied]] };
  const moves = addsFirst ? [joining, leaving] : [[...leaving, ...joining]];
  return { tighten, pass, loosen: [...moves, undenied] };
}

/** Returns the commands for changes that need no order. A prefix can replace one that it overlaps. */
export function replacements(changes: readonly SetChange[]): Command[] {
  return [...removals(changes), ...additions(changes)];
}

function additions(changes: readonly SetChange[]): Command[] {
  return changes.flatMap(({ set, added }) => changeElements("add", set, added));
}

function removals(changes: readonly SetChange[], only = (_peer: string) => true): Command[] {
  return changes.flatMap(({ set, removed }) => changeElements("delete", set, removed.filter(only)));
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

/**
 * True if a packet gets its old or its new verdict while one transaction changes these pass sets. All
 * pass rules of a tier lead to the same place, so it only matters whether the packet matches any.
 */
function isAtomic(passing: readonly SetChange[]): boolean {
  const tier = passing[0]?.set.tier;
  return (
    tier !== undefined &&
    passing.every(({ set }) => set.tier === tier && !set.interval) &&
    !mayMiss(passing) &&
    !mayMiss(passing.toReversed())
  );
}

function isExchange({ set, removed, added }: SetChange): boolean {
  return set.interval && removed.length > 0 && added.length > 0;
}
