import {
  admit,
  authoredPeerFindings,
  documentCostFinding,
  LIMITS,
  type RulesetSpec,
  rulesetDocument,
} from "@ringwall/policy";
import { NAMESPACE_LABEL } from "../kubernetes/pod-labels.ts";
import { ClusterIndex, type Dependency } from "./cluster-index.ts";
import { type PolicyContext, policyRulesets } from "./policy-rulesets.ts";
import { type ClusterObjects, type PolicyProblem, readCluster } from "./read-cluster.ts";
import { EVERY_ADDRESS } from "./read-peers.ts";
import {
  DENY_ALL,
  type Policy,
  type Rule,
  readAdminPolicy,
  readNetworkPolicy,
  type Warn,
} from "./read-policy.ts";

/** The result of translating a cluster's network policies. */
export interface KubernetesRulesets {
  /** In order of the policies' names, followed by the ruleset for Kubernetes' default. */
  readonly rulesets: readonly RulesetSpec[];
  /** The number of policies that were translated. */
  readonly policies: number;
  readonly problems: readonly PolicyProblem[];
  /** The policies whose rulesets depend on each part of the cluster's state. */
  readonly dependencies: Readonly<Partial<Record<Dependency, readonly string[]>>>;
  /** Namespaces whose labels a policy needs but the input lacks. The rulesets are wrong for them. */
  readonly missingNamespaces: readonly string[];
}

/** Kubernetes allows what no policy decides. Ringwall does so only for outbound connections. */
const DEFAULT_ALLOW: RulesetSpec = {
  name: "k8s-default-allow",
  description: "Kubernetes allows connections to pods that no policy isolates",
  tier: "baseline",
  priority: LIMITS.priority,
  scope: { [`${NAMESPACE_LABEL}?`]: ["*"] },
  rules: [
    {
      name: "default",
      peers: EVERY_ADDRESS.map(({ cidr }) => ({ cidr })),
      entries: [{ protocol: "any" }],
    },
  ],
};

/**
 * Translates the network policies in `document`, which is kubectl's parsed output with policies,
 * namespaces and pods. Anything that cannot be translated fails closed and is listed in `problems`.
 * The result does not depend on the order of the objects.
 */
export function kubernetesRulesets(document: unknown): KubernetesRulesets {
  const objects = readCluster(document);
  const cluster = new ClusterIndex(objects.namespaces, objects.pods);
  const problems = [...objects.problems];
  const dependencies: Partial<Record<Dependency, string[]>> = {};
  const policies = objects.policies.map(({ kind, namespace, title, name, spec }) => {
    const warn: Warn = (message) => problems.push({ object: title, code: "inexact", message });
    const depend = (dependency: Dependency) => {
      const titles = dependencies[dependency] ?? [];
      if (titles.at(-1) !== title) titles.push(title);
      dependencies[dependency] = titles;
    };
    const policy =
      namespace === undefined
        ? readAdminPolicy(spec, kind, warn)
        : readNetworkPolicy(spec, namespace, warn);
    return { policy, warn, context: { name, description: title, cluster, depend } };
  });
  const priorities = baselinePriorities(policies.map(({ policy }) => policy));
  const rulesets = policies.flatMap(({ policy, warn, context }) =>
    storableRulesets(placeBeforeDefault(policy, priorities, warn), context, warn),
  );
  if (objects.pods.length === 0) {
    const message = "port names match nothing, because the input has no pods";
    for (const object of dependencies["named-ports"] ?? []) {
      problems.push({ object, code: "inexact", message });
    }
  }
  return {
    rulesets: [...rulesets, DEFAULT_ALLOW],
    policies: policies.length,
    problems,
    dependencies,
    missingNamespaces: dependencies.namespaces === undefined ? [] : missingNamespaces(objects),
  };
}

/** Renumbers baseline priorities to free the last one, keeping their order and changing few. */
function baselinePriorities(policies: readonly Policy[]): Map<number, number> {
  const used = policies.flatMap(({ rank }) => (rank?.tier === "baseline" ? [rank.priority] : []));
  const renumbered = new Map<number, number>();
  let next: number = LIMITS.priority;
  for (const priority of [...new Set(used)].sort((a, b) => b - a)) {
    next = Math.min(priority, next - 1);
    renumbered.set(priority, next);
  }
  return renumbered;
}

/** `DEFAULT_ALLOW` is in the baseline tier, so a pass there would skip it and must allow instead. */
function placeBeforeDefault(
  policy: Policy,
  priorities: ReadonlyMap<number, number>,
  warn: Warn,
): Policy {
  if (policy.rank?.tier !== "baseline") return policy;
  const priority = priorities.get(policy.rank.priority) ?? 0;
  if (priority < 0) {
    warn("too many baseline priorities; the policy denies everything for its pods");
    return closed({ ...policy, rank: { tier: "baseline", priority: 0 } });
  }
  return mapRules({ ...policy, rank: { tier: "baseline", priority } }, (rules) =>
    rules.map((rule) => (rule.action === "pass" ? { ...rule, action: "allow" } : rule)),
  );
}

/** Returns a policy's rulesets or, if they exceed a limit, rulesets that close its pods. */
function storableRulesets(policy: Policy, context: PolicyContext, warn: Warn): RulesetSpec[] {
  const whole = policyRulesets(policy, context);
  const problem = admissionProblem(whole);
  if (problem === undefined) return whole;
  const outcome = policy.rank === undefined ? "allows nothing" : "denies everything";
  const { namespaces } = policy.subject;
  // The subject itself may be too large, so widen it until it fits.
  for (const [subject, whom] of [
    [policy.subject, "its pods"],
    [{ namespaces, pods: [] }, "all pods in its namespaces"],
  ] as const) {
    const rulesets = policyRulesets(closed({ ...policy, subject }), context);
    if (admissionProblem(rulesets) !== undefined) continue;
    warn(`cannot be stored (${problem}); the policy ${outcome} for ${whom}`);
    return rulesets;
  }
  warn(`cannot be stored (${problem}); the policy ${outcome} for all pods`);
  return policyRulesets(closed({ ...policy, subject: { namespaces: [], pods: [] } }), context);
}

function closed(policy: Policy): Policy {
  return mapRules(policy, () => (policy.rank === undefined ? [] : [DENY_ALL]));
}

function mapRules(policy: Policy, change: (rules: readonly Rule[]) => Rule[]): Policy {
  const { ingress, egress } = policy;
  return {
    ...policy,
    ...(ingress && { ingress: change(ingress) }),
    ...(egress && { egress: change(egress) }),
  };
}

/** Returns the first reason why a commit of the rulesets would be refused, without its advice. */
function admissionProblem(rulesets: readonly RulesetSpec[]): string | undefined {
  const configuration = { rulesets, services: [], addressGroups: [], routes: [], inventory: [] };
  const finding = admit(configuration)[0] ?? authoredPeerFindings(configuration)[0];
  if (finding !== undefined) return finding.message.split(";")[0];
  const isTooLarge = rulesets.some((ruleset) => {
    // Indented JSON is larger than the same document in YAML.
    const text = JSON.stringify(rulesetDocument(ruleset), undefined, 2);
    return text.length > LIMITS.documentBytes || documentCostFinding(text, "") !== undefined;
  });
  return isTooLarge ? "the document is too large" : undefined;
}

function missingNamespaces({ policies, pods, namespaces }: ClusterObjects): string[] {
  const used = [...policies, ...pods].flatMap(({ namespace }) => namespace ?? []);
  return [...new Set(used)].filter((name) => !namespaces.has(name)).sort();
}
