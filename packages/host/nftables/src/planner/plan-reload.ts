/** Full loads that do not delete the table. */
import type { LiveTable } from "../table/live-table.ts";
import { tableScript, toScript } from "../table/script.ts";
import { BODY_CHAIN, type Table } from "../table/table.ts";
import { planFullLoad, rewriteScript, type TableUpdate } from "./plan-update.ts";
import { hasStandIns, needsStandIns, planStandIns } from "./stand-ins.ts";

/** The kinds and names of what a layout creates. Any other name could break out of a command. */
const ORDINARY_PART = /^(table|chain|set|map) \w+$/;

/**
 * Replaces the contents of `live`, except for the elements of `keptSets`. One transaction switches to the
 * new rules. Chains that `table` has too are refilled, because the kernel drops all queued packets when a
 * base chain is deleted (`nf_queue_nf_hook_drop` in net/netfilter/core.c). Returns undefined if only
 * deleting the table will do.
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
  const deletions = (isChosen: (kind: string, name: string) => boolean): string[] =>
    parts.flatMap((part) => {
      const [kind = "", name = ""] = part.split(" ");
      return !kept.has(part) && isChosen(kind, name) ? `delete ${kind} ${table.name} ${name}` : [];
    });
  const isRegular = (name: string): boolean => live.chains.get(name) === false;
  const first = [
    `flush table ${table.name}`,
    ...deletions((kind, name) => kind === "set" || (kind === "chain" && !isRegular(name))),
  ];
  // A verdict map must go before the chains to which it leads.
  const last = [
    ...deletions((kind) => kind === "map"),
    ...deletions((kind, name) => kind === "chain" && isRegular(name)),
  ];
  if (!needsStandIns(table) || hasStandIns(live))
    return planFullLoad(table, toScript([...first, ...last]) + tableScript(table));
  const { interim, staging } = planStandIns(table, last);
  const reload = planFullLoad(table, toScript(first) + tableScript(interim));
  // At worst, the staging writes everything a second time.
  return { ...reload, size: 2 * reload.size, staging };
}

/**
 * Returns a script that creates a table without binding sets, or rewrites it and keeps its dynamic sets.
 * It needs no listing, so chains of another version stay behind, without rules.
 */
export function overwriteScript(table: Table): string {
  const { name, addressSets } = table;
  return tableScript({ name, addressSets }, 0) + rewriteScript(table);
}
