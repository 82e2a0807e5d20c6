import type { V1NetworkPolicySpec, V1Node, V1Pod } from "@kubernetes/client-node";
import { run } from "./shell.ts";

/** Marks the namespaces that the suite creates, so that it removes no others. */
export const TEST_LABEL = "ringwall-test";

/** Runs kubectl against the cluster that KUBECONFIG names. */
export function kubectl(...args: readonly string[]): Promise<string> {
  return run("kubectl", args);
}

/** Creates or updates objects, in order. */
export function apply(items: readonly object[]): Promise<void> {
  return send(items, "apply", "--server-side", "--validate=false");
}

/** Deletes objects, and waits until they are gone. */
export function remove(items: readonly object[]): Promise<void> {
  return send(items, "delete", "--ignore-not-found");
}

async function send(items: readonly object[], ...args: readonly string[]): Promise<void> {
  const text = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  if (items.length > 0) await run("kubectl", [...args, "-f", "-"], text);
}

/** Returns the items that `kubectl get` lists. */
export async function list<T>(...args: readonly string[]): Promise<T[]> {
  return JSON.parse(await kubectl("get", ...args, "-o", "json")).items;
}

/** Returns the names of two schedulable nodes. Throws if the cluster has fewer. */
export async function twoNodes(): Promise<readonly [string, string]> {
  const nodes = await list<V1Node>("nodes");
  const [first, second] = nodes
    .filter(({ spec }) => !spec?.taints?.length)
    .flatMap(({ metadata }) => metadata?.name ?? []);
  if (first === undefined || second === undefined) throw new Error("the suite needs two nodes");
  return [first, second];
}

/** Returns the pod of a node's agent. */
export async function agentOf(node: string): Promise<V1Pod> {
  const agents = await list<V1Pod>("pods", "-n", "ringwall", "-l", "app.kubernetes.io/name=agent");
  const agent = agents.find(({ spec }) => spec?.nodeName === node);
  if (agent === undefined) throw new Error(`${node} has no agent`);
  return agent;
}

/** A namespace that admits any pod, and its service account, without which pods are refused. */
export function namespace(name: string, labels: Readonly<Record<string, string>> = {}): object[] {
  const all = {
    ...labels,
    [TEST_LABEL]: "true",
    "pod-security.kubernetes.io/enforce": "privileged",
  };
  return [
    { apiVersion: "v1", kind: "Namespace", metadata: { name, labels: all } },
    { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "default", namespace: name } },
  ];
}

/** A NetworkPolicy object. */
export function networkPolicy(namespace: string, name: string, spec: PolicySpec): object {
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { namespace, name },
    spec,
  };
}

/** The spec of a NetworkPolicy. The client's own type renames `from`. */
export interface PolicySpec extends Omit<V1NetworkPolicySpec, "ingress"> {
  readonly ingress?: readonly object[];
}

/** Deletes namespaces, and waits until their pods are gone. */
export async function removeNamespaces(...names: readonly string[]): Promise<void> {
  await kubectl("delete", "namespace", "--ignore-not-found", "--wait=false", ...names);
  await Promise.all(names.map((name) => kubectl("delete", "pods", "--all", "-n", name)));
}
