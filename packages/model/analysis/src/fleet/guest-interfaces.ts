import { matches } from "@ringwall/labels";
import type { AssembledConfiguration, Finding, WorkloadSpec } from "@ringwall/policy";
import { effectiveWorkloads, locateFindings } from "@ringwall/policy";
import { hasInterfaceRules } from "../connections/conditions.ts";
import { shortList } from "../explain/phrases.ts";

/** Returns a warning for each rule with `interfaces` whose ruleset selects a guest. */
export function guestInterfaceFindings(
  { configuration, sources }: AssembledConfiguration,
  workloads: readonly WorkloadSpec[],
): Finding[] {
  if (!hasInterfaceRules(configuration)) return [];
  const guests = effectiveWorkloads(
    configuration,
    workloads.filter(({ host }) => host !== undefined),
    workloads,
  );
  const findings = configuration.rulesets.flatMap(({ enabled, scope, rules = [] }, index) =>
    rules.flatMap((rule, position): Finding[] => {
      if (enabled === false || rule.enabled === false || rule.interfaces === undefined) return [];
      const ids = guests
        .filter(({ labels }) => matches(scope, labels))
        .map(({ workload }) => workload.id);
      if (ids.length === 0) return [];
      const path = `rulesets[${index}].rules[${position}].interfaces`;
      const message = `a rule with interfaces matches nothing for guests: ${shortList(ids)}`;
      return [{ path, rule: "interfaces-guest", message, warning: true }];
    }),
  );
  return locateFindings(findings, sources);
}
