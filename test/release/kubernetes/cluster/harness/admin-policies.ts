import { apply, kubectl } from "./kubectl.ts";
import { retry } from "./shell.ts";

const GROUP = "policy.networking.k8s.io";

/** Makes the cluster serve AdminNetworkPolicies, without a schema. */
export async function serveAdminPolicies(): Promise<void> {
  const plural = "adminnetworkpolicies";
  const annotations = { "api-approved.kubernetes.io": "unapproved, only for tests" };
  const openAPIV3Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  await apply([
    {
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: `${plural}.${GROUP}`, annotations },
      spec: {
        group: GROUP,
        scope: "Cluster",
        names: { kind: "AdminNetworkPolicy", plural },
        versions: [{ name: "v1alpha1", served: true, storage: true, schema: { openAPIV3Schema } }],
      },
    },
  ]);
  await retry(() => kubectl("get", plural));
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
