import type { Configuration, InventorySpec, RuleSpec, RulesetSpec } from "@ringwall/policy";

const ID_LABEL = "ringwall/workload";

/** A ruleset of the result of `atTime`. */
export type TimedRuleset = RulesetSpec & { readonly isGrant?: boolean };

/** Returns a rule's deadline in Unix seconds, or 0. */
export function deadlineOf({ expires }: RuleSpec): number {
  return expires === undefined ? 0 : Math.floor(Date.parse(expires) / 1000);
}

/**
 * Rewrites documents as they apply at a time. An ended rule matches nothing, but an inbound allow rule still lists
 * its ports. An ended grant is gone, and each workload that another names by id has that id as a label.
 */
export function atTime(configuration: Configuration, nowMs: number): Configuration {
  const isOver = (rule: RuleSpec) => rule.expires !== undefined && deadlineOf(rule) * 1000 <= nowMs;
  const current = (isInbound: boolean) => (rule: RuleSpec) => {
    if (!isOver(rule)) return rule;
    const { expires: _, ...rest } = rule;
    const listsPorts = isInbound && (rule.action ?? "allow") === "allow";
    return listsPorts ? { ...rest, peers: [] } : { ...rest, enabled: false };
  };
  const rulesets = configuration.rulesets.flatMap((ruleset): TimedRuleset[] => {
    const { name, tier, rules, outbound } = ruleset;
    const all = [...(rules ?? []), ...(outbound ?? [])];
    if (!all.some(deadlineOf)) return [ruleset];
    const isGrant = /^grant\.[0-9a-f]{8}(\.out)?$/.test(name) && !tier && all.every(deadlineOf);
    if (isGrant && all.every(isOver)) return [];
    return [
      {
        ...ruleset,
        isGrant,
        ...(rules && { rules: rules.map(current(true)) }),
        ...(outbound && { outbound: outbound.map(current(false)) }),
      },
    ];
  });
  const named = configuration.rulesets
    .filter(({ name }) => rulesets.some((each) => each.name === name && each.isGrant))
    .flatMap(({ scope, rules = [], outbound = [] }) => [
      scope,
      ...[...rules, ...outbound].flatMap(({ peers }) => peers.map((peer) => peer.workloads)),
    ])
    .flatMap((selector) => selector?.[ID_LABEL] ?? []);
  const units: InventorySpec[] = [
    ...configuration.inventory,
    ...named.map((workload) => ({ name: `~${workload}`, workload })),
  ];
  const inventory = units.map((unit) =>
    unit.workload !== undefined && named.includes(unit.workload)
      ? { ...unit, labels: { ...unit.labels, [ID_LABEL]: unit.workload } }
      : unit,
  );
  return { ...configuration, rulesets, inventory };
}
