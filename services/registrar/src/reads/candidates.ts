import { selectorTerms } from "@ringwall/labels";
import type { Registry } from "../registry/registry.ts";
import type { CompiledFilter } from "./workload-filter.ts";

/**
 * Returns the ids that may match a filter, in byte order, from the most selective applicable index.
 * Returns undefined if no index applies. The caller must still test each id against the filter.
 */
export function candidates(registry: Registry, filter: CompiledFilter): string[] | undefined {
  const { indexes } = registry;
  const sources: (readonly ReadonlySet<string>[])[] = [];
  if (filter.ids !== undefined) sources.push([filter.ids]);
  if (filter.services !== undefined) {
    sources.push([...filter.services].map((service) => indexes.servers(service)));
  }
  for (const { key, operator, values } of selectorTerms(filter.selector ?? {})) {
    if (operator === "in") sources.push(values.map((value) => indexes.labelled(key, value)));
  }
  const [narrowest] = sources.sort((a, b) => total(a) - total(b));
  return narrowest === undefined
    ? undefined
    : [...new Set(narrowest.flatMap((ids) => [...ids]))].sort();
}

function total(sets: readonly ReadonlySet<string>[]): number {
  return sets.reduce((sum, { size }) => sum + size, 0);
}
