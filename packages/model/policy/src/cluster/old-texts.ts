/** Converts the stored rulesets and Services of earlier releases. A registrar replaces them when it starts. */
import type { ClusterServiceSpec, RuleSpec, RulesetSpec } from "../model.ts";

/** Up to 0.8.0, rules by domain name were stored apart, each after its position in `outbound`. */
type OldRuleset = RulesetSpec & {
  readonly domainRules?: readonly (readonly [number, RuleSpec])[];
};

export function upgradeRuleset(stored: OldRuleset): RulesetSpec {
  if (stored.domainRules === undefined) return stored;
  const { domainRules, ...spec } = stored;
  const outbound = [...(spec.outbound ?? [])];
  for (const [position, rule] of domainRules) outbound.splice(position, 0, rule);
  return { ...spec, outbound };
}

/**
 * Before 0.7.0, a registrar read no EndpointSlices. Only its index says which Services may have some,
 * in `selectorless`, by their addresses.
 */
export function upgradeServices(
  stored: readonly ClusterServiceSpec[],
  selectorless: Readonly<Record<string, string>> = {},
): ClusterServiceSpec[] {
  const names = new Set(Object.values(selectorless));
  return stored.map((service) =>
    names.has(service.name) && !service.slices && !service.unknownSlices
      ? { ...service, unknownSlices: "unread" }
      : service,
  );
}
