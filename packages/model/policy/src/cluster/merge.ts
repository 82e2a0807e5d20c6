/** Merges a Kubernetes cluster's policies into the configuration. Every reader uses this merge. */
import { memoize } from "@ringwall/wire";
import { authoredRules } from "../authored-rules.ts";
import { DEFAULT_PRIORITY } from "../compile-ruleset.ts";
import { LIMITS } from "../limits.ts";
import type { Configuration, KubernetesPoliciesSpec, RulesetSpec, SelectorSpec } from "../model.ts";
import { authoredRuleId } from "../rule-id.ts";
import { withoutDomainRules } from "./domain-rules.ts";
import { NAMESPACE_LABEL } from "./labels.ts";
import { withFollowedRoutes } from "./routes.ts";
import { hasClusterRoutes, withClusterServices } from "./services.ts";
import { readClusterRulesets, type StoredClusterPolicies } from "./stored-rulesets.ts";

/** Joins the names of a document and a ruleset. No authored name contains it. */
const SEPARATOR = ":";

/** Only pods have this label. */
const PODS: SelectorSpec = { [`${NAMESPACE_LABEL}?`]: ["*"] };

/** Puts a cluster's tiered rulesets after all authored ones, such as a quarantine, of their tier. */
const PRIORITY_OFFSET = LIMITS.priority + 1;

const DEFAULT_ALLOW: RulesetSpec = {
  name: "default-allow",
  description: "Kubernetes allows connections to pods that no policy isolates",
  tier: "default",
  priority: 0,
  scope: PODS,
  rules: [
    {
      name: "default",
      peers: [{ cidr: "0.0.0.0/0" }, { cidr: "::/0" }],
      entries: [{ protocol: "any" }],
    },
  ],
};

/** A ruleset without rules. The workloads in its scope keep their policy, apart from quarantines. */
interface HoldingRuleset extends RulesetSpec {
  readonly holdReason: string;
  /** True if the hold ends within moments, and the other rulesets are those of just before. */
  readonly isUpdating: boolean;
}

/** Each cluster ruleset as limited to a document's scope; null if it selects nothing there. */
const limiterOf = memoize((document: KubernetesPoliciesSpec) =>
  memoize((spec: RulesetSpec) => limitToScope(spec, document)),
);

/** The authored rulesets of a list, and the ids that their rules set explicitly. */
const authoredPartOf = memoize((rulesets: readonly RulesetSpec[]) => {
  const authored = rulesets.filter((spec) => !isClusterRuleset(spec));
  const explicitIds = new Set<string>();
  for (const spec of authored) for (const id of explicitIdsOf(spec)) explicitIds.add(id);
  return { authored, explicitIds };
});

const explicitIdsOf = memoize((spec: RulesetSpec) =>
  authoredRules(spec).flatMap(({ rule }) => rule.id?.toLowerCase() ?? []),
);

const ruleIdsOf = memoize((spec: RulesetSpec) =>
  authoredRules(spec).map(({ rule, list }) => authoredRuleId(spec.name, rule, list)),
);

const rename = memoize((spec: RulesetSpec): RulesetSpec => ({ ...spec, name: `${spec.name}+` }));

/** True if a configuration has a KubernetesPolicies document. */
export function followsCluster({ kubernetesPolicies = [] }: Configuration): boolean {
  return kubernetesPolicies.length > 0;
}

/** True if a configuration asks `withClusterPolicies` for anything. Followed routes need no document. */
export function readsCluster(configuration: Configuration): boolean {
  return followsCluster(configuration) || hasClusterRoutes(configuration);
}

/** True for a ruleset that `withClusterPolicies` added. */
export function isClusterRuleset({ name }: Pick<RulesetSpec, "name">): boolean {
  return name.includes(SEPARATOR);
}

/**
 * Adds a cluster's rulesets and Kubernetes' default for the pods in the scope of each
 * KubernetesPolicies document, the followed routes, and the Services of routes with `clusterIP`,
 * replacing those of an earlier call. If there is nothing to add, it returns `configuration` itself.
 * If the cluster's policies are unavailable, it also adds a ruleset
 * with a `holdReasonOf`. The result is for rendering and analysis: admission would refuse it.
 * A ruleset that did not change stays the same object, so readers find an edit with `diffLists`.
 */
export function withClusterPolicies(
  given: Configuration,
  stored: StoredClusterPolicies,
): Configuration {
  const configuration = withClusterServices(withFollowedRoutes(given, stored), stored);
  if (!followsCluster(configuration)) return configuration;
  const { rulesets, unavailable } = readClusterRulesets(stored);
  const isUpdating = stored.index?.updating === true;
  const { authored, explicitIds } = authoredPartOf(configuration.rulesets);
  const added = (configuration.kubernetesPolicies ?? []).map((document) => [
    ...rulesets
      .concat(DEFAULT_ALLOW)
      .map(limiterOf(document))
      .filter((spec) => spec !== null)
      .map((spec) => withFreeRuleIds(spec, explicitIds)),
    ...(unavailable === undefined ? [] : [holdingRuleset(document, unavailable, isUpdating)]),
  ]);
  return { ...configuration, rulesets: authored.concat(...added) };
}

/** Returns why the workloads in a ruleset's scope must keep their policy, if they must. */
export function holdReasonOf(spec: RulesetSpec | HoldingRuleset): string | undefined {
  return "holdReason" in spec ? spec.holdReason : undefined;
}

/** Returns why a merged configuration lacks the cluster's current policies, if it does. */
export function clusterHoldReason(configuration: Configuration): string | undefined {
  return followsCluster(configuration)
    ? configuration.rulesets.map(holdReasonOf).find((reason) => reason !== undefined)
    : undefined;
}

/**
 * Returns a merged configuration in which the pods whose policies are unavailable are isolated in
 * both directions, as those policies might demand. Returns the same object if there are none.
 */
export function withHeldPodsIsolated(configuration: Configuration): Configuration {
  const isLasting = (spec: RulesetSpec | HoldingRuleset) =>
    "holdReason" in spec && !spec.isUpdating;
  if (!followsCluster(configuration) || !configuration.rulesets.some(isLasting))
    return configuration;
  const rulesets = configuration.rulesets.map((spec) =>
    isLasting(spec) ? { name: spec.name, scope: spec.scope, rules: [], outbound: [] } : spec,
  );
  return { ...configuration, rulesets };
}

function holdingRuleset(
  document: KubernetesPoliciesSpec,
  unavailable: string,
  isUpdating: boolean,
): HoldingRuleset {
  const holdReason = `the Kubernetes policies are unavailable: ${unavailable}`;
  return {
    name: `${document.name}${SEPARATOR}unavailable`,
    description: holdReason,
    tier: "default",
    priority: 0,
    scope: intersect(document.scope, PODS) ?? {},
    rules: [],
    holdReason,
    isUpdating,
  };
}

function limitToScope(spec: RulesetSpec, document: KubernetesPoliciesSpec): RulesetSpec | null {
  const scope = intersect(spec.scope, document.scope, PODS);
  const isRanked = spec.tier === "admin" || spec.tier === "baseline";
  return (
    scope && {
      ...(document.domainNames === true ? spec : withoutDomainRules(spec)),
      name: `${document.name}${SEPARATOR}${spec.name}`,
      scope,
      ...(isRanked && { priority: PRIORITY_OFFSET + (spec.priority ?? DEFAULT_PRIORITY) }),
    }
  );
}

/** Returns the selector that matches what all selectors match, or null if no value is common. */
function intersect(...selectors: readonly SelectorSpec[]): SelectorSpec | null {
  if (selectors.some((selector) => Object.keys(selector).length === 0)) return null;
  const terms = new Map<string, readonly string[]>();
  for (const [key, values] of selectors.flatMap((selector) => Object.entries(selector))) {
    const others = terms.get(key) ?? values;
    if (key.endsWith("!")) {
      const excluded = [...new Set([...others, ...values])];
      terms.set(key, excluded.includes("*") ? ["*"] : excluded);
    } else {
      const wanted = new Set(values);
      const common = others.filter((value) => wanted.has(value));
      if (common.length === 0) return null;
      terms.set(key, common);
    }
  }
  // `key=a` implies `key=*`.
  return Object.fromEntries(
    [...terms].filter(([key]) => !(key.endsWith("?") && terms.has(key.slice(0, -1)))),
  );
}

/**
 * Of two rules with one id, only one is rendered. An authored rule with an explicit `id` could
 * thus displace a cluster's denial, so the cluster's ruleset is renamed, which changes its ids.
 */
function withFreeRuleIds(spec: RulesetSpec, taken: ReadonlySet<string>): RulesetSpec {
  const collides = taken.size > 0 && ruleIdsOf(spec).some((id) => taken.has(id));
  return collides ? withFreeRuleIds(rename(spec), taken) : spec;
}
