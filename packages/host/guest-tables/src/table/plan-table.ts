import { isDeepStrictEqual } from "node:util";
import { planUpdate, type TableUpdate } from "@ringwall/nftables";
import type { GuestTable } from "../guest-backend.ts";
import { changeRules } from "./change-rules.ts";
import {
  type Compilation,
  type CompiledTable,
  compileTable,
  type TableOptions,
} from "./compile-table.ts";
import { findMixedSets } from "./mixed-sets.ts";

/** The next table and the way to it. */
export interface TablePlan {
  readonly ok: true;
  readonly table: CompiledTable;
  /** Undefined if the whole table must be loaded. */
  readonly update: TableUpdate | undefined;
  /** False if the table has the bindings, routes and quarantines of the previous one. */
  readonly isCompiled: boolean;
}

/** Plans the way from `before` to `source`. Compiles only if `changeRules` is not enough. */
export function planTable(
  source: GuestTable,
  options: TableOptions,
  before?: CompiledTable,
): TablePlan | Extract<Compilation, { ok: false }> {
  if (before !== undefined && isDeepStrictEqual(before.options, options)) {
    const table = changeRules(before, source);
    const isUnmixed = table !== undefined && findMixedSets(before, table).size === 0;
    const update = isUnmixed ? planUpdate(before, table) : undefined;
    if (table && update) return { ok: true, table, update, isCompiled: false };
  }
  const copied = new Set<string>();
  for (;;) {
    const compiled = compileTable(source, options, before, copied);
    if (!compiled.ok) return compiled;
    const { table } = compiled;
    // A copy switches further chains, which can mix with other sets.
    const mixed = before === undefined ? new Set<string>() : findMixedSets(before, table);
    if (mixed.isSubsetOf(copied))
      return { ok: true, table, update: before && planUpdate(before, table), isCompiled: true };
    for (const key of mixed) copied.add(key);
  }
}
