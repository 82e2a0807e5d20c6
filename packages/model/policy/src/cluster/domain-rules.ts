/**
 * A cluster's rules by domain name. They apply only under `domainNames: true`, because they freeze
 * the pods of older agents, and nobody confirms a change that comes from the cluster.
 */
import type { Configuration, RuleSpec, RulesetSpec } from "../model.ts";

/** A ruleset in REGISTRY. Readers before 0.3.0 ignore `domainRules`, which therefore allow nothing. */
interface StoredSpec extends RulesetSpec {
  /** The rules that were taken out of `outbound`, after their positions in it. */
  readonly domainRules?: readonly (readonly [number, RuleSpec])[];
}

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

export function toStoredSpec(spec: RulesetSpec): StoredSpec {
  const domainRules = [...(spec.outbound ?? []).entries()].filter(([, rule]) => isDomainRule(rule));
  return domainRules.length === 0 ? spec : { ...spec, outbound: otherRules(spec), domainRules };
}

export function fromStoredSpec(stored: StoredSpec): RulesetSpec {
  if (stored.domainRules === undefined) return stored;
  const { domainRules, ...spec } = stored;
  const outbound = [...(spec.outbound ?? [])];
  for (const [position, rule] of domainRules) outbound.splice(position, 0, rule);
  return { ...spec, outbound };
}

function otherRules({ outbound = [] }: RulesetSpec): RuleSpec[] {
  return outbound.filter((rule) => !isDomainRule(rule));
}

function isDomainRule({ peers }: RuleSpec): boolean {
  return peers.some(({ domain }) => domain !== undefined);
}
