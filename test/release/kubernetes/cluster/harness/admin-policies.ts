import { serveKind } from "./custom-kinds.ts";

const GROUP = "policy.networking.k8s.io";

/** Makes the cluster serve AdminNetworkPolicies, without a schema. */
export function serveAdminPolicies(): Promise<void> {
  const names = { kind: "AdminNetworkPolicy", plural: "adminnetworkpolicies" };
  return serveKind({ group: GROUP, version: "v1alpha1", scope: "Cluster", names });
}

/** An AdminNetworkPolicy object for the pods of a namespace that have these labels. */
export function adminPolicy(
  name: string,
  priority: number,
  [namespace, matchLabels]: readonly [string, Readonly<Record<string, string>>],
  egress: readonly object[],
): object {
  const namespaceSelector = { matchLabels: { "kubernetes.io/metadata.name": namespace } };
  const subject = { pods: { namespaceSelector, podSelector: { matchLabels } } };
  return {
    apiVersion: `${GROUP}/v1alpha1`,
    kind: "AdminNetworkPolicy",
    metadata: { name },
    spec: { priority, subject, egress },
  };
}
