/**
 * Two things cannot be replaced together with their rules. Recent kernels publish a new interval set
 * only after those rules are in force, and a deleted map is empty at once, also for a packet that is
 * still in the old rules. During a reload the rules therefore use stand-ins: copies under other names.
 */
import { scriptCommands } from "../table/commands.ts";
import type { LiveTable } from "../table/live-table.ts";
import { tableScript, toScript } from "../table/script.ts";
import { type AddressSet, type BindingSet, changedChains, type Table } from "../table/table.ts";
import type { Staging } from "./plan-update.ts";

const SUFFIX = "_stand_in";
/** Also matches quoted text, so that a name within a comment is skipped. */
const REFERENCE = /"[^"]*"|@\w+/g;

/** True if the rules of a table would miss for an instant in a load without stand-ins. */
export function needsStandIns(table: Table): boolean {
  return mapsOf(table).some(({ entries }) => entries.size > 0) || prefixSetsOf(table).length > 0;
}

/** True if an interrupted reload has left stand-ins. Rules may still use them, so they must not change. */
export function hasStandIns(live: LiveTable): boolean {
  return [...live.members.keys()].some((name) => name.endsWith(SUFFIX));
}

/** A table whose rules use stand-ins, and the transactions before and after its load. */
export interface StandIns {
  readonly interim: Table;
  readonly staging: Staging;
}

/** `deletions` must remove the maps of the live table, which stay until the interim rules are in force. */
export function planStandIns(table: Table, deletions: readonly string[]): StandIns {
  const { name } = table;
  const [sets, maps] = [prefixSetsOf(table), mapsOf(table)];
  const references = new Set([...sets, ...maps].map((each) => `@${each.name}`));
  const redirect = (rule: string): string =>
    rule.replace(REFERENCE, (found) => (references.has(found) ? found + SUFFIX : found));
  const interim: Table = {
    ...table,
    bindingSets: (table.bindingSets ?? []).map((set) => (maps.includes(set) ? copyMap(set) : set)),
    chains: table.chains.map((chain) => ({ ...chain, rules: chain.rules.map(redirect) })),
  };
  const copies = sets.map((set) => ({ ...set, name: set.name + SUFFIX }));
  const chains = changedChains(interim, table);
  const flushes = chains.map((chain) => `flush chain ${name} ${chain.name}`);
  const before = copies.length === 0 ? [] : [tableScript({ name, addressSets: copies })];
  const after = [
    toScript([...flushes, ...deletions]) + tableScript({ name, bindingSets: maps, chains }),
    toScript([
      ...maps.map((map) => `delete map ${name} ${map.name}${SUFFIX}`),
      ...copies.map((set) => `delete set ${name} ${set.name}`),
    ]),
  ];
  return {
    interim,
    staging: { before: before.map(scriptCommands), after: after.map(scriptCommands) },
  };
}

function mapsOf({ bindingSets = [] }: Table): BindingSet[] {
  return bindingSets.filter(({ declaration }) => declaration.startsWith("map "));
}

function copyMap(map: BindingSet): BindingSet {
  const name = map.name + SUFFIX;
  return { ...map, name, declaration: map.declaration.replace(`map ${map.name}`, `map ${name}`) };
}

/** Returns the interval sets that have elements, and that a rule uses. */
function prefixSetsOf({ addressSets, chains }: Table): AddressSet[] {
  const sets = addressSets.filter(({ interval, elements }) => interval && elements.length > 0);
  if (sets.length === 0) return [];
  const used = new Set(
    chains.flatMap(({ rules }) => rules.flatMap((rule) => rule.match(REFERENCE) ?? [])),
  );
  return sets.filter(({ name }) => used.has(`@${name}`));
}
