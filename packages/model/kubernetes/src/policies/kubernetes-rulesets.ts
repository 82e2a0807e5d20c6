import { LIMITS, type RulesetSpec } from "@ringwall/policy";
import { NAMESPACE_LABEL } from "../workloads/pod-labels.ts";
import { ClusterIndex, type Dependency } from "./cluster-index.ts";
import { PodGroups } from "./pod-groups.ts";
import { PolicyTranslator } from "./policy-translator.ts";
import { type ClusterObjects, type PolicyProblem, readCluster } from "./read-cluster.ts";
import { EVERY_ADDRESS } from "./read-peers.ts";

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
export const DEFAULT_ALLOW: RulesetSpec = {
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
  const cluster = new ClusterIndex(objects.namespaces, new PodGroups(objects.pods));
  const policies = new PolicyTranslator().translate(objects.policies, cluster);
  const rulesets = policies.flatMap((policy) => policy.rulesets);
  const problems = [...objects.problems, ...policies.flatMap((policy) => policy.problems)];
  const dependencies: Partial<Record<Dependency, string[]>> = {};
  for (const policy of policies) {
    for (const dependency of policy.dependencies) {
      dependencies[dependency] ??= [];
      dependencies[dependency].push(policy.title);
    }
  }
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

function missingNamespaces({ policies, pods, namespaces }: ClusterObjects): string[] {
  const used = [...policies, ...pods].flatMap(({ namespace }) => namespace ?? []);
  return [...new Set(used)].filter((name) => !namespaces.has(name)).sort();
}
