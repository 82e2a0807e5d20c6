import { LabelsError, matches, parseBoundedSelector, type SelectorSpec } from "@ringwall/labels";
import type { WorkloadFilter } from "@ringwall/wire";
import type { Filterable } from "../registry/change-log.ts";

/** A compiled workload filter. A workload must match every part that is set. */
export interface CompiledFilter {
  readonly ids: ReadonlySet<string> | undefined;
  readonly selector: SelectorSpec | undefined;
  readonly services: ReadonlySet<string> | undefined;
  /** A canonical form, for comparing filters. */
  readonly key: string;
}

/**
 * Compiles a filter. An absent part matches everything. The selector applies to source labels.
 *
 * Throws LabelsError `selector-syntax`.
 */
export function compileFilter(filter: WorkloadFilter | undefined): CompiledFilter {
  const ids = [...new Set(filter?.ids ?? [])].sort();
  const services = [...new Set(filter?.services ?? [])].sort();
  const text = filter?.selector ?? "";
  return {
    ids: ids.length === 0 ? undefined : new Set(ids),
    selector: text.trim() === "" ? undefined : parseBoundedSelector(text),
    services: services.length === 0 ? undefined : new Set(services),
    key: JSON.stringify([ids, services, text]),
  };
}

/** Returns whether the workload matches the filter. */
export function inFilter(filter: CompiledFilter, record: Filterable): boolean {
  return (
    (filter.ids === undefined || filter.ids.has(record.id)) &&
    (filter.services === undefined || serves(record, filter.services)) &&
    (filter.selector === undefined || matches(filter.selector, record.labels))
  );
}

/** Returns the message of a filter syntax error. Rethrows any other error. */
export function filterErrorMessage(error: unknown): string {
  if (error instanceof LabelsError) return error.message;
  throw error;
}

function serves(record: Filterable, services: ReadonlySet<string>): boolean {
  return record.rows.some((row) => services.has(row.service));
}
