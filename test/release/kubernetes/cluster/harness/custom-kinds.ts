import { apply, kubectl } from "./kubectl.ts";
import { retry } from "./shell.ts";

interface CustomKind {
  readonly group: string;
  readonly version: string;
  readonly scope: "Cluster" | "Namespaced";
  readonly names: { readonly kind: string; readonly plural: string };
}

/** Makes the cluster serve a kind, without a schema. */
export async function serveKind({ group, version, scope, names }: CustomKind): Promise<void> {
  const annotations = { "api-approved.kubernetes.io": "unapproved, only for tests" };
  const schema = {
    openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
  };
  const served = { name: version, served: true, storage: true, subresources: { status: {} } };
  await apply([
    {
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: `${names.plural}.${group}`, annotations },
      spec: { group, scope, names, versions: [{ ...served, schema }] },
    },
  ]);
  await retry(() => kubectl("get", names.plural));
}
