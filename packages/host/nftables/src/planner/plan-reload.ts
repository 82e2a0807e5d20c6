/** Full loads that do not delete the table. */
import type { LiveTable } from "../table/live-table.ts";
import { tableScript, toScript } from "../table/script.ts";
import { BODY_CHAIN, type Table } from "../table/table.ts";
import { planFullLoad, planRewrite, type TableUpdate } from "./plan-update.ts";

/** The kinds and names of what a layout creates. Any other name could break out of a command. */
const ORDINARY_PART = /^(table|chain|set|map) \w+$/;

/**
 * Replaces the contents of `live` in one transaction, except for the elements of `keptSets`. Chains that
 * `table` has too are refilled, because the kernel drops all queued packets when a base chain is deleted
 * (`nf_queue_nf_hook_drop` in net/netfilter/core.c). Returns undefined if only deleting the table will do.
 */
export function planReload(
  table: Table,
  live: LiveTable,
  keptSets: ReadonlySet<string>,
): TableUpdate | undefined {
  const marker = live.body === undefined ? [] : [`chain ${BODY_CHAIN}${live.body}`];
  const parts = [...live.frame.keys(), ...marker];
  if (live.isDormant || !parts.every((part) => ORDINARY_PART.test(part))) return undefined;
  if (table.chains.some(({ name, hook }) => live.chains.get(name) === (hook === "")))
    return undefined;
  const kept = new Set([
    ...table.chains.map(({ name }) => `chain ${name}`),
    ...[...keptSets].map((name) => `set ${name}`),
  ]);
  // A verdict map must go before the chains to which it leads.
  const deletions = ["map", "set", "chain"].flatMap((kind) =>
    parts
      .filter((part) => part.startsWith(kind) && !kept.has(part))
      .map((part) => `delete ${part.replace(" ", ` ${table.name} `)}`),
  );
  return planFullLoad(
    table,
    toScript([`flush table ${table.name}`, ...deletions]) + tableScript(table),
  );
}

/**
 * Returns a script that creates a table without binding sets, or rewrites it and keeps its dynamic sets.
 * It needs no listing, so chains of another version stay behind, without rules.
 */
export function overwriteScript(table: Table): string {
  const { name, addressSets } = table;
  return tableScript({ name, addressSets }, 0) + planRewrite(table).transactions.join("");
}
