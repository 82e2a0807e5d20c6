/**
 * A cluster's rules by domain name. They apply only under `domainNames: true`, because they freeze
 * the pods of an agent that does not support them, and nobody confirms a change from the cluster.
 */
import type { Configuration, RuleSpec, RulesetSpec } from "../model.ts";

/** A merged ruleset whose document does not turn `domainNames` on. */
interface ReducedRuleset extends RulesetSpec {
  readonly lacksDomainRules: true;
}

/** Returns a problem for each policy whose `domainNames` a merged configuration leaves out. */
export function ignoredDomainNames({
  rulesets,
}: Configuration): { object: string; message: string }[] {
  const reduced = rulesets.filter((spec) => "lacksDomainRules" in spec);
  return [...new Set(reduced.map(({ description, name }) => description ?? name))].map(
    (object) => ({
      object,
      message: "rules with domainNames allow nothing; set domainNames: true in KubernetesPolicies",
    }),
  );
}

/** True if a ruleset has a rule with a `domain` peer. */
export function hasDomainRules({ outbound = [] }: RulesetSpec): boolean {
  return outbound.some(isDomainRule);
}

/** Drops each such rule whole, as the API prescribes for an allow rule with an unsupported peer. */
export function withoutDomainRules(spec: RulesetSpec): RulesetSpec | ReducedRuleset {
  return hasDomainRules(spec)
    ? { ...spec, outbound: otherRules(spec), lacksDomainRules: true }
    : spec;
}

function otherRules({ outbound = [] }: RulesetSpec): RuleSpec[] {
  return outbound.filter((rule) => !isDomainRule(rule));
}

function isDomainRule({ peers }: RuleSpec): boolean {
  return peers.some(({ domain }) => domain !== undefined);
}
