/** The nft transactions that load a compiled table, or that lead from one to the next. */

import type { ListDifference } from "@ringwall/nftables";
import {
  changedChains,
  countElements,
  countRules,
  GUEST_TABLE,
  removeScript,
  tableScript,
} from "@ringwall/nftables";
import { elementCommands, structureChanges, toScript } from "../../nftables/incremental-update.ts";
import { bindCommands, isSameBindings, unbindCommands } from "./bindings.ts";
import { bodyRules } from "./body-rules.ts";
import { bodiesOf, type CompiledTable } from "./compile-table.ts";

/** The transactions to run, in order. */
export interface TableUpdate {
  readonly transactions: readonly string[];
  /** True if chains or set declarations change, and not only elements. */
  readonly changesStructure: boolean;
  /** Number of peers added or deleted, plus rules written. */
  readonly size: number;
}

interface SetChange extends ListDifference {
  readonly name: string;
}

/** Replaces the whole table in one transaction. `limit` caps the peers per set, for a cheap check. */
export function planFullLoad(table: CompiledTable, limit?: number): TableUpdate {
  const contents = tableScript(table, GUEST_TABLE, limit);
  const bindings = toScript(bindCommands(new Map(), table.bindings));
  return {
    transactions: [`${removeScript(GUEST_TABLE)}${contents}${bindings}`],
    changesStructure: true,
    size: countElements(table.addressSets) + countRules(table.chains),
  };
}

/**
 * Plans the update to a table that was compiled with `from` as its predecessor. Sets first get
 * stricter, then addresses switch chains or shared chains are rewritten, and then sets get more
 * permissive. In between, each guest therefore has its old or its new rules, with sets that allow no
 * more than those rules do.
 */
export function planUpdate(from: CompiledTable, to: CompiledTable): TableUpdate {
  const { created, unreachable, allowing, denying } = setChanges(from, to);
  const former = new Set(from.chains.map(({ name }) => name));
  const written = changedChains(from, to);
  const added = written.filter(({ name }) => !former.has(name));
  const rewritten = written.filter(({ name }) => former.has(name));
  const declare =
    added.length + created.length === 0
      ? []
      : [tableScript({ addressSets: created, flowSets: [], chains: added }, GUEST_TABLE)];
  const isRebound = !isSameBindings(from.bindings, to.bindings);
  const bind = isRebound ? bindCommands(from.bindings, to.bindings) : [];
  const unbind = isRebound ? unbindCommands(from.bindings, to.bindings) : [];
  const rewrite =
    rewritten.length === 0 ? [] : structureChanges(to, to, rewritten, [], GUEST_TABLE);
  const cleanUp = structureChanges(from, to, [], [], GUEST_TABLE);
  // A peer that moves between allow sets leaves the old set last, so that it is never in neither.
  // A local guest may not: one guest's old rules and another's new rules could together admit it.
  const switchesRules = bind.length > 0 || to.sharedRules.rewritesChains;
  const joining = new Set(switchesRules ? [] : allowing.flatMap((change) => change.added));
  const leavesLast = (peer: string) => joining.has(peer) && !to.bindings.has(peer);
  const late = removals(allowing, leavesLast);
  const steps = [
    // New chains and interval sets are briefly empty, so they must exist before any packet uses them.
    [...declare, ...removals(unreachable), ...additions(unreachable)],
    [...additions(denying), ...removals(allowing, (peer) => !leavesLast(peer))],
    // An address falls back on the fixed chains only while it is unbound in the table that they are from.
    ...(rewrite.length > 0 ? [bind, rewrite, unbind] : [[...bind, ...unbind]]),
    ...(late.length > 0
      ? [additions(allowing), late, removals(denying)]
      : [[...additions(allowing), ...removals(denying)]]),
    cleanUp,
  ];
  const changed = [...unreachable, ...allowing, ...denying].reduce(
    (sum, change) => sum + change.added.length + change.removed.length,
    0,
  );
  return {
    transactions: steps.filter((commands) => commands.length > 0).map(toScript),
    changesStructure: declare.length + rewrite.length + cleanUp.length > 0,
    size: changed + countElements(created) + countRules(written),
  };
}

/** Sorts the changes of peer sets by how packets can be affected by them. */
function setChanges(from: CompiledTable, to: CompiledTable) {
  const before = new Map(from.addressSets.map(({ name, elements }) => [name, elements]));
  const created = to.addressSets.filter(({ name }) => !before.has(name));
  const [unreachable, allowing, denying]: [SetChange[], SetChange[], SetChange[]] = [[], [], []];
  let reachable: ReadonlySet<string> | undefined;
  for (const { name, elements, denies } of to.addressSets) {
    const former = before.get(name);
    if (former === undefined || former === elements) continue;
    reachable ??= reachableSets(from);
    const list = !reachable.has(name) ? unreachable : denies === true ? denying : allowing;
    list.push({ name, ...elements.diffSince(former) });
  }
  return { created, unreachable, allowing, denying };
}

/** Returns the names of the sets that the rules of bound guests use. */
function reachableSets({ source, sets }: CompiledTable): ReadonlySet<string> {
  const names = new Set<string>();
  for (const body of bodiesOf({ ...source, bodies: [] })) {
    for (const { setKey } of bodyRules(body).values()) {
      for (const { name } of sets.byKey.get(setKey)?.parts ?? []) names.add(name);
    }
  }
  return names;
}

function additions(changes: readonly SetChange[]): string[] {
  return changes.flatMap(({ name, added }) => elementCommands("add", name, added, GUEST_TABLE));
}

function removals(changes: readonly SetChange[], only = (_peer: string) => true): string[] {
  return changes.flatMap(({ name, removed }) =>
    elementCommands("delete", name, removed.filter(only), GUEST_TABLE),
  );
}
