import { isDeepStrictEqual } from "node:util";
import { planUpdate, type TableUpdate } from "@ringwall/nftables";
import type { GuestTable } from "../guest-backend.ts";
import { changePeers } from "./change-peers.ts";
import {
  type Compilation,
  type CompiledTable,
  compileTable,
  type TableOptions,
} from "./compile-table.ts";

/** The next table and the way to it. */
export interface TablePlan {
  readonly ok: true;
  readonly table: CompiledTable;
  /** Undefined if the whole table must be loaded. */
  readonly update: TableUpdate | undefined;
  /** False if the table has the chains, bindings and quarantines of the previous one. */
  readonly isCompiled: boolean;
}

/** Plans the way from `before` to `source`. Compiles only if changing set elements is not enough. */
export function planTable(
  source: GuestTable,
  options: TableOptions,
  before?: CompiledTable,
): TablePlan | Extract<Compilation, { ok: false }> {
  if (before !== undefined && isDeepStrictEqual(before.options, options)) {
    const table = changePeers(before, source);
    const update = table && planUpdate(before, table);
    if (table && update) return { ok: true, table, update, isCompiled: false };
  }
  const compiled = compileTable(source, options, before);
  if (!compiled.ok) return compiled;
  return { ...compiled, update: before && planUpdate(before, compiled.table), isCompiled: true };
}
