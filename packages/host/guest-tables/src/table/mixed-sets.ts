/** Finds the sets that must not change in place, because a packet could then meet a mix of two policies. */
import { DIRECTIONS, type Direction, isSameChain } from "@ringwall/nftables";
import { Protocol, RuleAction } from "@ringwall/wire";
import type { GuestBinding } from "../guest-backend.ts";
import { type GuestRule, guestRules } from "./body-rules.ts";
import type { CompiledTable } from "./compile-table.ts";

/** The change of a set that both tables have. */
interface SetChange {
  /** Its key in the earlier table. */
  readonly key: string;
  readonly action: RuleAction;
  /** The addresses that the change may admit, and those that it may deny. */
  readonly opens: ReadonlySet<string>;
  readonly closes: ReadonlySet<string>;
}

/**
 * Returns the keys that such sets have in `from`. An update first closes sets, then switches chains, and
 * then opens sets, which never admits what both policies deny. But in between it can deny what both allow:
 * - A peer leaves a set of a guest's old chains, and its new chains allow that peer otherwise. Or the reverse.
 * - One address changes in two sets of a guest, and the opening change is meant to outrank the closing one.
 *
 * With a copy of such a set, the guest's peers switch together with its chains.
 */
export function findMixedSets(from: CompiledTable, to: CompiledTable): Set<string> {
  const mixed = new Set<string>();
  const switches = from.bindings !== to.bindings || to.sharedRules.rewritesChains;
  const changes = findChanges(from, to);
  if (changes.size < (switches ? 1 : 2)) return mixed;
  const changesOf = (table: CompiledTable, rules: readonly GuestRule[]) =>
    reachable(rules).flatMap(
      ({ setKey }) => changes.get(table.sets.byKey.get(setKey)?.number ?? -1) ?? [],
    );
  const rewritten = findRewritten(from, to);
  const hasPass = changes.values().some(({ action }) => action === RuleAction.PASS);
  // The planner then has a peer join its new allow set before it leaves the old one.
  const movesSafely = (peer: string) => !switches && !hasPass && !to.bindings.has(peer);
  const seen = new Map<GuestBinding["rules"], GuestBinding["rules"]>();
  for (const [address, { rules: next }] of to.source.bindings) {
    const former = from.source.bindings.get(address)?.rules ?? "closed";
    if (former === "closed" || next === "closed" || seen.get(former) === next) continue;
    seen.set(former, next);
    for (const direction of DIRECTIONS) {
      const [before, after] = [rulesOf(former, direction), rulesOf(next, direction)];
      const hasNewChains =
        from.bindings.get(address)?.[direction] !== to.bindings.get(address)?.[direction] ||
        after.some(({ key }) => rewritten.has(key));
      const found = hasNewChains
        ? [
            ...changesOf(from, before).filter(({ closes }) => closes.size > 0),
            ...changesOf(to, after).filter(({ opens }) => opens.size > 0),
          ]
        : findRivals(changesOf(to, after), movesSafely);
      for (const { key } of found) mixed.add(key);
    }
  }
  return mixed;
}

/** By the sets' numbers. */
function findChanges(from: CompiledTable, to: CompiledTable): Map<number, SetChange> {
  const changes = new Map<number, SetChange>();
  const leaving = from.sets.byKey
    .entries()
    .filter(([key, { number }]) => to.sets.byKey.get(key)?.number !== number);
  const former = new Map(leaving.map(([key, set]) => [set.number, { key, set }]));
  for (const { number, action, cover } of former.size === 0 ? [] : to.sets.byKey.values()) {
    const { key, set } = former.get(number) ?? {};
    if (key === undefined || set === undefined) continue;
    const [v4, v6] = [
      cover.hosts4.diffSince(set.cover.hosts4),
      cover.hosts6.diffSince(set.cover.hosts6),
    ];
    const [added, removed] = [
      new Set([...v4.added, ...v6.added]),
      new Set([...v4.removed, ...v6.removed]),
    ];
    const both = action === RuleAction.PASS ? added.union(removed) : undefined;
    const [opens, closes] = action === RuleAction.ALLOW ? [added, removed] : [removed, added];
    changes.set(number, { key, action, opens: both ?? opens, closes: both ?? closes });
  }
  return changes;
}

/** Returns the keys of the rules whose own chain is rewritten. */
function findRewritten(from: CompiledTable, to: CompiledTable): Set<string> {
  if (!to.sharedRules.rewritesChains) return new Set();
  const former = new Map(from.sharedRules.byKey.values().map(({ chain }) => [chain.name, chain]));
  const rewritten = to.sharedRules.byKey
    .entries()
    .filter(([, { chain }]) => !isSameChain(former.get(chain.name), chain));
  return new Set(rewritten.map(([key]) => key));
}

function rulesOf(rules: GuestBinding["rules"], direction: Direction): GuestRule[] {
  const all = typeof rules === "string" ? [] : [...guestRules(rules).values()];
  return all.filter((rule) => rule.direction === direction);
}

/** Leaves out the rules behind a denial of everything, such as the baseline tier of an isolated pod. */
function reachable(rules: readonly GuestRule[]): readonly GuestRule[] {
  const end = rules.findIndex(
    ({ rule: { action, tier, traffic, peers, expiresUnixS } }) =>
      action === RuleAction.DENY &&
      expiresUnixS === undefined &&
      traffic.protocol === Protocol.ANY &&
      peers.join() === "0.0.0.0/0,::/0" &&
      !rules.some(({ rule }) => rule.action === RuleAction.PASS && rule.tier === tier),
  );
  return end < 0 ? rules : rules.slice(0, end);
}

/** `changes` are in evaluation order. A change of a deny set outranks the later ones in any state. */
function findRivals(
  changes: readonly SetChange[],
  movesSafely: (peer: string) => boolean,
): SetChange[] {
  return changes.flatMap((first, at) =>
    changes.slice(at + 1).flatMap((second) => {
      if (first === second || first.action === RuleAction.DENY) return [];
      const contested = first.opens
        .intersection(second.closes)
        .union(first.closes.intersection(second.opens));
      const isMove = first.action === RuleAction.ALLOW && second.action === RuleAction.ALLOW;
      return contested.values().every((peer) => isMove && movesSafely(peer)) ? [] : [first, second];
    }),
  );
}
