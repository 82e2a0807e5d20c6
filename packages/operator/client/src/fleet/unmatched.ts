import { abbreviateList } from "@ringwall/basics";
import { formatSelector, selectorTerms } from "@ringwall/labels";
import type { SelectorSpec } from "@ringwall/policy";

/** Anything that has labels. */
interface Labelled {
  readonly labels: Readonly<Record<string, string>>;
}

const MAX_VISIBLE = 8;

/**
 * Explains why a selector matches no workload. If a label key or value is unused, lists the ones
 * that exist.
 */
export function unmatchedText(selector: SelectorSpec, workloads: readonly Labelled[]): string {
  const what = `${formatSelector(selector)} matches no workload now`;
  if (workloads.length === 0) return `${what}: the registry is empty`;
  for (const { key, operator, values } of selectorTerms(selector)) {
    if (operator === "not-in" || operator === "absent") continue;
    const labelled = workloads.filter(({ labels }) => Object.hasOwn(labels, key));
    const held = new Set(labelled.flatMap(({ labels }) => labels[key] ?? []));
    if (held.size === 0) {
      const keys = new Set(workloads.flatMap(({ labels }) => Object.keys(labels)));
      if (keys.size === 0) return `${what}: no workload has a label`;
      return `${what}: none has the label ${key}; existing labels: ${listed(keys)}`;
    }
    if (operator === "in" && !values.some((value) => held.has(value))) {
      return `${what}: ${key} is never ${values.join(" or ")}; existing values: ${listed(held)}`;
    }
  }
  return `${what}: none has all of these labels`;
}

function listed(names: ReadonlySet<string>): string {
  return abbreviateList([...names].sort(), MAX_VISIBLE);
}
