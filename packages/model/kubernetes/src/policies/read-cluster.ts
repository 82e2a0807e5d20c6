import { asObject, asString, isObject, stringMap } from "../workloads/json.ts";
import { KubernetesModel } from "../workloads/kubernetes-model.ts";
import { isOlder, readMeta } from "../workloads/meta.ts";
import { listItems } from "../workloads/objects.ts";
import type { Pod } from "../workloads/pod.ts";

const ADMIN_GROUP = "policy.networking.k8s.io";

/** The API group of each policy kind, and the prefix of its rulesets' names. */
const KINDS: ReadonlyMap<string, { readonly group: string; readonly prefix: string }> = new Map([
  ["NetworkPolicy", { group: "networking.k8s.io", prefix: "k8s" }],
  ["ClusterNetworkPolicy", { group: ADMIN_GROUP, prefix: "k8s-cnp" }],
  ["AdminNetworkPolicy", { group: ADMIN_GROUP, prefix: "k8s-anp" }],
  ["BaselineAdminNetworkPolicy", { group: ADMIN_GROUP, prefix: "k8s-banp" }],
]);

/** An object that was skipped, or a policy that was not translated exactly. */
export interface PolicyProblem {
  /** The object's kind and name, or its path in the input document. */
  readonly object: string;
  readonly code: "skipped" | "inexact" | "over-budget";
  readonly message: string;
}

/** Identifies a policy to the API server. */
export interface PolicyReference {
  readonly kind: string;
  readonly namespace?: string;
  readonly name: string;
  readonly uid: string;
}

/** A policy whose spec has not been read yet. */
export interface PolicyObject {
  readonly kind: string;
  /** Undefined for the cluster-wide kinds. */
  readonly namespace: string | undefined;
  /** Such as `NetworkPolicy shop/web`. */
  readonly title: string;
  /** The name of its main ruleset, such as `k8s.shop.web`. */
  readonly name: string;
  readonly resourceVersion: string;
  readonly spec: unknown;
  /** Absent if the cluster has no such object. */
  readonly reference?: PolicyReference;
}

/** The objects that the translation uses. */
export interface ClusterObjects {
  /** Sorted by name. */
  readonly policies: readonly PolicyObject[];
  /** The labels of each namespace. */
  readonly namespaces: ReadonlyMap<string, Readonly<Record<string, string>>>;
  readonly pods: readonly Pod[];
  readonly problems: readonly PolicyProblem[];
}

/** Collects the policies, namespaces and pods of a document. Other kinds are ignored. */
export function readCluster(document: unknown): ClusterObjects {
  const model = new KubernetesModel();
  const policies = new Map<string, PolicyObject>();
  const namespaces = new Map<string, Record<string, string>>();
  const problems: PolicyProblem[] = [];
  for (const { value, place } of listItems(document, "document")) {
    const skip = (object: string, reason: string) =>
      problems.push({ object, code: "skipped", message: `skipped: ${reason}` });
    if (!isObject(value)) {
      skip(place, "not a Kubernetes object");
      continue;
    }
    const kind = asString(value.kind);
    if (kind !== "Pod" && kind !== "Namespace" && !kind.endsWith("NetworkPolicy")) continue;
    const meta = readMeta(value);
    const known = KINDS.get(kind);
    const apiVersion = asString(value.apiVersion);
    if (meta === undefined) {
      skip(place, `the ${kind} has no metadata.name`);
    } else if (kind === "Pod") {
      model.put(value);
    } else if (kind === "Namespace") {
      namespaces.set(meta.name, stringMap(asObject(value.metadata).labels));
    } else if (known === undefined || (apiVersion && !apiVersion.startsWith(`${known.group}/`))) {
      // Network plugins define kinds with the same names and other meanings.
      skip(`${kind} ${meta.name}`, `this kind of ${apiVersion || "policy"} is not supported`);
    } else {
      const namespace = kind === "NetworkPolicy" ? meta.namespace : undefined;
      const path = namespace === undefined ? [meta.name] : [namespace, meta.name];
      const name = [known.prefix, ...path].join(".");
      const { resourceVersion } = meta;
      if (isOlder(resourceVersion, policies.get(name)?.resourceVersion ?? "")) continue;
      const title = `${kind} ${path.join("/")}`;
      const reference = { kind, ...(namespace && { namespace }), name: meta.name, uid: meta.uid };
      const { spec } = value;
      policies.set(name, { kind, namespace, title, name, resourceVersion, spec, reference });
    }
  }
  const sorted = [...policies.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  return { policies: sorted, namespaces, pods: model.pods(), problems };
}
