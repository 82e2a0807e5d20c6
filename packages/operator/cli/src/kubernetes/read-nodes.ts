import {
  AppsV1Api,
  CoreV1Api,
  type KubeConfig,
  type V1Node,
  type V1PodSpec,
} from "@kubernetes/client-node";
import { ignoreNotFound } from "./api-errors.ts";
import { withDeadline } from "./deadline.ts";
import { mapPages } from "./map-pages.ts";

/** A Node, and whether the chart runs an agent on it. */
export interface PlacedNode {
  readonly name: string;
  readonly getsAgent: boolean;
  /** The container runtime and its version, such as `containerd://2.1.4`. */
  readonly runtime?: string | undefined;
}

/** The cluster's nodes, and what the agents' DaemonSet asks of them. */
export interface AgentPlacement {
  readonly nodes: readonly PlacedNode[];
  /** Undefined if the namespace has no DaemonSet of agents. */
  readonly cpuRequest: string | undefined;
}

/** Reads the Nodes and the agents' DaemonSet. Throws OperatorError. */
export async function readPlacement(
  config: KubeConfig,
  namespace: string,
): Promise<AgentPlacement> {
  const core = config.makeApiClient(CoreV1Api);
  const agents = await config
    .makeApiClient(AppsV1Api)
    .readNamespacedDaemonSet({ namespace, name: "agent" }, withDeadline())
    .catch(ignoreNotFound);
  const pod = agents?.spec?.template.spec;
  const nodes = await mapPages(
    (page) => core.listNode(page, withDeadline()),
    (node) => ({
      name: node.metadata?.name ?? "",
      getsAgent: mayRunOn(pod, node),
      runtime: node.status?.nodeInfo?.containerRuntimeVersion,
    }),
  );
  return { nodes, cpuRequest: pod && (pod.containers[0]?.resources?.requests?.cpu ?? "0") };
}

/** True if the node's labels satisfy the pod's node selector and required node affinity. */
export function mayRunOn(pod: V1PodSpec | undefined, { metadata }: V1Node): boolean {
  const labels = metadata?.labels ?? {};
  const required = pod?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const satisfies = ({
    key,
    operator,
    values = [],
  }: {
    key: string;
    operator: string;
    values?: string[];
  }) => {
    const value = labels[key];
    const isMatch = value !== undefined && (values.length === 0 || values.includes(value));
    return isMatch !== (operator === "NotIn" || operator === "DoesNotExist");
  };
  return (
    Object.entries(pod?.nodeSelector ?? {}).every(([key, value]) => labels[key] === value) &&
    (required?.nodeSelectorTerms.some(({ matchExpressions = [] }) =>
      matchExpressions.every(satisfies),
    ) ??
      true)
  );
}
