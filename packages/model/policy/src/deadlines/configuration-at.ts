/** What a configuration means at one moment. See ADR 62. */
import { compareBytes } from "@ringwall/byte-order";
import { memoize } from "@ringwall/wire";
import type { Configuration, InventorySpec, RuleSpec, RulesetSpec } from "../model.ts";
import { type EndedRule, type ExpiringRule, expiringRules, expiringRulesOf } from "./deadline.ts";
import { grantIdOf, WORKLOAD_LABEL, workloadsNamedBy } from "./grants.ts";

/**
 * Returns a configuration as it applies at a time: its rules that have ended are marked, its ended grants are
 * gone, and the workloads that the others name have `WORKLOAD_LABEL`. Without deadlines, that is `given`
 * itself. The result is for rendering and analysis, and a part that did not change stays the same object.
 */
export function configurationAt(given: Configuration, unixMs: number): Configuration {
  const all = expiringRules(given);
  if (all.length === 0) return given;
  return afterEnds(given, all, unixMs, () => {
    const timed = new Set(all.map(({ ruleset }) => ruleset));
    const rulesets = given.rulesets.flatMap((spec) =>
      timed.has(spec) ? (rulesetAt(spec, unixMs) ?? []) : spec,
    );
    const named = rulesets.filter((spec) => grantIdOf(spec)).flatMap(workloadsNamedBy);
    return { ...given, rulesets, inventory: withWorkloadLabels(given.inventory, new Set(named)) };
  });
}

/** The last result for each configuration and ruleset, with the number of rules that had ended. */
const results = new WeakMap<object, { readonly ended: number; readonly result: unknown }>();

function afterEnds<Spec extends object>(
  spec: Spec,
  rules: readonly ExpiringRule[],
  unixMs: number,
  derive: (ended: readonly ExpiringRule[]) => Spec,
): Spec {
  const ended = rules.filter(({ expiresUnixS }) => expiresUnixS * 1000 <= unixMs);
  const known = results.get(spec);
  if (known?.ended === ended.length) return known.result as Spec;
  const result = derive(ended);
  results.set(spec, { ended: ended.length, result });
  return result;
}

function rulesetAt(spec: RulesetSpec, unixMs: number): RulesetSpec | undefined {
  const all = expiringRulesOf(spec);
  const isOver = all.every(({ expiresUnixS }) => expiresUnixS * 1000 <= unixMs);
  if (isOver && grantIdOf(spec) !== undefined) return undefined;
  return afterEnds(spec, all, unixMs, (ended) => {
    if (ended.length === 0) return spec;
    const rules = new Set(ended.map(({ rule }) => rule));
    const mark = (rule: RuleSpec): RuleSpec | EndedRule =>
      rules.has(rule) ? { ...rule, hasEnded: true } : rule;
    return {
      ...spec,
      ...(spec.rules && { rules: spec.rules.map(mark) }),
      ...(spec.outbound && { outbound: spec.outbound.map(mark) }),
    };
  });
}

const labelled = memoize(
  (unit: InventorySpec): InventorySpec => ({
    ...unit,
    labels: { ...unit.labels, [WORKLOAD_LABEL]: unit.workload ?? "" },
  }),
);

/** The last result for each inventory, with the ids that it labelled. */
const inventories = new WeakMap<
  readonly InventorySpec[],
  { readonly key: string; readonly result: readonly InventorySpec[] }
>();

function withWorkloadLabels(
  inventory: readonly InventorySpec[],
  ids: ReadonlySet<string>,
): readonly InventorySpec[] {
  if (ids.size === 0) return inventory;
  const sorted = [...ids].sort(compareBytes);
  const key = sorted.join();
  const known = inventories.get(inventory);
  if (known?.key === key) return known.result;
  const former = new Map(known?.result.map((unit) => [unit.name, unit]));
  const withUnits = new Set(inventory.map(({ workload }) => workload));
  // No authored unit's name has a space.
  const added = sorted
    .filter((workload) => !withUnits.has(workload))
    .map((workload) => ({ name: `grant for ${workload}`, workload }))
    .map((unit) => former.get(unit.name) ?? labelled(unit));
  const result = [
    ...inventory.map((unit) => (ids.has(unit.workload ?? "") ? labelled(unit) : unit)),
    ...added,
  ];
  inventories.set(inventory, { key, result });
  return result;
}
