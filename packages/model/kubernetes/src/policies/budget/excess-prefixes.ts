/**
 * The renderer lists every prefix of every policy, even of one that selects no pod and so counts on
 * no node. A namespace therefore has a limit on its prefixes in the whole cluster.
 */
import type { TranslatedPolicy } from "../policy-translator.ts";
import type { PolicyProblem } from "../read-cluster.ts";
import { sum } from "../sum.ts";
import type { Budgets } from "./budgets.ts";

/** For each MiB of the namespace's budget. About as many single addresses fit on one node. */
const PREFIXES_PER_MIB = 700;

/** Returns the policies with the most prefixes that their namespaces must do without, and why. */
export function excessPrefixes(
  policies: readonly TranslatedPolicy[],
  { namespaceMib }: Budgets,
): Map<TranslatedPolicy, PolicyProblem> {
  const limit = namespaceMib * PREFIXES_PER_MIB;
  const excess = new Map<TranslatedPolicy, PolicyProblem>();
  for (const [namespace, own] of Map.groupBy(policies, (policy) => policy.namespace)) {
    const total = sum(own, ({ prefixes }) => prefixes);
    if (namespace === undefined || total <= limit) continue;
    const message =
      `allows nothing: the namespace's policies have ${total} prefixes, but the limit is ${limit}; ` +
      "shrink them, or raise --namespace-budget-mib";
    let used = 0;
    for (const policy of own.toSorted((a, b) => a.prefixes - b.prefixes)) {
      used += policy.prefixes;
      if (used > limit) excess.set(policy, { object: policy.title, code: "over-budget", message });
    }
  }
  return excess;
}
