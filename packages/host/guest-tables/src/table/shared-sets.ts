/** Decides which nftables sets hold the peers of each rule, so that few elements have to change. */

import type { PolicyRule } from "@ringwall/host-table";
import { SET_KINDS } from "@ringwall/host-table";
import {
  type AddressSet,
  countElements,
  type Family,
  isCheaperToRefill,
  type PeerCover,
  peerCover,
  type Term,
} from "@ringwall/nftables";
import { RuleAction } from "@ringwall/wire";
import type { GuestRule, RuleMoves } from "./body-rules.ts";

/** The nftables sets of all rules that have the same action and peers. */
export interface SharedSet {
  /** The number in the names of the nftables sets. It stays when the peers change in place. */
  readonly number: number;
  readonly action: RuleAction;
  readonly peers: readonly string[];
  readonly cover: PeerCover;
  /** The ids of the rules that use the set, or that used it last. */
  readonly ruleIds: ReadonlySet<string>;
  readonly parts: readonly (AddressSet & { readonly family: Family })[];
}

/** The shared sets of a table. */
export interface SharedSets {
  /** By `GuestRule.setKey`, spare sets last. */
  readonly byKey: ReadonlyMap<string, SharedSet>;
  readonly nextNumber: number;
}

/** The sets that a table's rules can refer to. */
export interface MatchedSets extends Pick<SharedSets, "byKey"> {
  /** The patterns that have no sets. */
  readonly omitted: ReadonlySet<string>;
}

/**
 * For each set that a bound guest uses, the keys that those guests' rules have in the next table.
 * Of the sets that the next table does not need, packets can reach only these. A set with no keys keeps
 * its peers.
 */
export type SetMoves = ReadonlyMap<string, ReadonlySet<string>>;

/** The shared sets of an empty table. */
export const NO_SETS: SharedSets = { byKey: new Map(), nextNumber: 0 };

/**
 * When a change reaches the users of a set in two pushes, the first needs a copy. Keeping this many
 * unused sets turns that copy into a small change the next time.
 */
const MAX_SPARES = 4;
/** A set with fewer elements is cheap to load, and is not kept as a spare. */
const MIN_SPARE_ELEMENTS = 256;
/** No budget counts the spares, so together they may take only the memory of this many addresses. */
const MAX_SPARE_ADDRESSES = 20_000;
const ADDRESSES_PER_PREFIX = 3;

/**
 * Returns the sets for `rules`. A set that is no longer needed is reused for other peers if all its
 * users move there, or if no packet can reach it and the same rule had it. Calls `refuse` for a rule
 * whose peers cannot be expressed.
 */
export function assignSets(
  rules: readonly GuestRule[],
  before: SharedSets,
  moves: SetMoves,
  refuse: (setKey: string, error: unknown) => void,
): SharedSets {
  const needed = new Map<string, { rule: PolicyRule; ruleIds: Set<string> }>();
  for (const { rule, setKey } of rules)
    needed.getOrInsertComputed(setKey, () => ({ rule, ruleIds: new Set() })).ruleIds.add(rule.id);
  const free = new Map([...before.byKey].filter(([key]) => !needed.has(key)));
  const byKey = new Map<string, SharedSet>();
  let { nextNumber } = before;
  for (const [key, { rule, ruleIds }] of needed) {
    const same = before.byKey.get(key);
    if (same !== undefined) {
      byKey.set(key, { ...same, ruleIds });
      continue;
    }
    try {
      const { action, peers } = rule;
      const reused = takeReusable(key, rule, ruleIds, free, moves);
      const cover = peerCover(peers, rule.id);
      const number = reused?.number ?? nextNumber++;
      byKey.set(key, {
        number,
        action,
        peers,
        cover,
        ruleIds,
        parts: partsOf(number, rule, cover),
      });
    } catch (thrown) {
      refuse(key, thrown);
    }
  }
  const liveIds = new Set(rules.map(({ rule }) => rule.id));
  const spares = [...free].filter(
    ([, set]) => countElements(set.parts) >= MIN_SPARE_ELEMENTS && overlaps(set.ruleIds, liveIds),
  );
  let room = MAX_SPARE_ADDRESSES;
  for (const [key, set] of spares.slice(0, MAX_SPARES)) {
    const { hosts4, hosts6, nets4, nets6 } = set.cover;
    const size =
      hosts4.length + hosts6.length + ADDRESSES_PER_PREFIX * (nets4.length + nets6.length);
    if (size > room) continue;
    room -= size;
    byKey.set(key, set);
  }
  return { byKey, nextNumber };
}

/**
 * Gives the sets of the changed rules their new peers, and also returns their nftables sets by name.
 * Returns undefined if a set would split, merge with another, or need a copy. Throws AgentError
 * `policy-not-expressible`.
 */
export function changeSetsInPlace(
  before: SharedSets,
  rules: RuleMoves,
): { readonly sets: SharedSets; readonly parts: ReadonlyMap<string, AddressSet> } | undefined {
  const moves = new Map<string, GuestRule>();
  for (const [from, to] of rules)
    if (moves.getOrInsert(from.setKey, to).setKey !== to.setKey) return undefined;
  const byKey = new Map<string, SharedSet>();
  const parts = new Map<string, AddressSet>();
  for (const [key, set] of before.byKey) {
    const move = moves.get(key);
    if (move === undefined || move.setKey === key) {
      byKey.set(key, set);
      continue;
    }
    const { rule, setKey } = move;
    const cover = peerCover(rule.peers, rule.id, set.peers);
    if (!isSmallChange(set.cover, cover)) return undefined;
    const changed = { ...set, peers: rule.peers, cover, parts: partsOf(set.number, rule, cover) };
    byKey.set(setKey, changed);
    for (const part of changed.parts) parts.set(part.name, part);
  }
  return byKey.size === before.byKey.size ? { sets: { ...before, byKey }, parts } : undefined;
}

/** Returns the alternative matches for the packets that a rule covers. */
export function ruleMatches({ rule, direction, setKey }: GuestRule, sets: MatchedSets): Term[][] {
  // The interfaces are those of a host, so the rule allows a guest nothing.
  if (rule.hasInterfaces) return [];
  const field = direction === "outbound" ? "daddr" : "saddr";
  const nameSets = rule.nameSets.filter(({ pattern }) => !sets.omitted.has(pattern));
  return [...(sets.byKey.get(setKey)?.parts ?? []), ...nameSets].flatMap(({ family, name }) =>
    rule.terms[family].flatMap((match) =>
      rule.times.map((time): Term[] => [
        { kind: "address", family, field, set: name },
        ...match,
        ...time,
      ]),
    ),
  );
}

/** Removes from `free`, and returns, a set that can change in place to the peers of `rule`. */
function takeReusable(
  key: string,
  rule: PolicyRule,
  ruleIds: ReadonlySet<string>,
  free: Map<string, SharedSet>,
  moves: SetMoves,
): SharedSet | undefined {
  const inUse: [string, SharedSet][] = [];
  const unused: [string, SharedSet][] = [];
  for (const [formerKey, set] of free) {
    if (set.action !== rule.action) continue;
    const targets = moves.get(formerKey);
    if (targets === undefined) {
      if (overlaps(set.ruleIds, ruleIds)) unused.push([formerKey, set]);
    } else if (targets.size === 1 && targets.has(key) && rule.action !== RuleAction.PASS) {
      // A change to a pass rule can both open and close, so it must switch together with the chains.
      inUse.push([formerKey, set]);
    }
  }
  for (const [formerKey, set] of [...inUse, ...unused]) {
    if (!isSmallChange(set.cover, peerCover(rule.peers, rule.id, set.peers))) continue;
    free.delete(formerKey);
    return set;
  }
  return undefined;
}

/** Prefixes never change in place: an interval set cannot hold the old and the new ones together. */
function isSmallChange(from: PeerCover, to: PeerCover): boolean {
  const count = (key: keyof PeerCover) => {
    const { removed, added } = to[key].diffSince(from[key]);
    return removed.length + added.length;
  };
  if (count("nets4") + count("nets6") > 0) return false;
  return !isCheaperToRefill(count("hosts4") + count("hosts6"), to.hosts4.length + to.hosts6.length);
}

/** Sets of hosts exist even when empty, so that the first peer of a family changes no chain. */
function partsOf(
  number: number,
  { action, tier }: PolicyRule,
  cover: PeerCover,
): SharedSet["parts"] {
  const usage = action === RuleAction.PASS ? { action, tier } : { action };
  return SET_KINDS.flatMap(({ key, family, type, interval }) => {
    const [firstNet] = family === "ip" ? cover.nets4 : cover.nets6;
    const isNeeded = interval ? firstNet !== undefined : firstNet?.endsWith("/0") !== true;
    const name = `s${number}_${key}`;
    return isNeeded ? [{ name, family, type, interval, elements: cover[key], ...usage }] : [];
  });
}

function overlaps(some: ReadonlySet<string>, others: ReadonlySet<string>): boolean {
  return [...some].some((id) => others.has(id));
}
