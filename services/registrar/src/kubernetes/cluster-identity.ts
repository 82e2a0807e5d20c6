import { randomUUID } from "node:crypto";
import { usableAddresses } from "@ringwall/endpointmeta";
import { type ClusterNode, namespaceUid, readNode } from "@ringwall/kubernetes";
import type { ReportWorkloadRequest } from "@ringwall/wire";
import type { Cluster } from "./cluster.ts";
import type { Registered } from "./registered-workloads.ts";

/**
 * Decides whether a registered pod came from the cluster that answers now. Another cluster would
 * report every running pod as not found. Each pod has its cluster's id in the attribute `cluster`,
 * unless it was imported or was stored without one.
 */
export class ClusterIdentity {
  readonly #cluster: Cluster;
  #id = "";
  /** The ids under which this cluster's pods are registered. "" stands for pods without one. */
  readonly #knownIds = new Set<string>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * Identifies the cluster after a list of its pods. `stored` must be read before that list is
   * written: a pod UID that is in both proves that the pod's cluster is this one.
   */
  async identify(
    stored: readonly Registered[],
    listedUids: ReadonlySet<string>,
    signal: AbortSignal,
  ): Promise<void> {
    const proven = stored.filter((pod) => listedUids.has(pod.attributes.uid ?? "")).map(clusterOf);
    const id = (await this.#readId(signal)) ?? proven.find((each) => each !== "") ?? randomUUID();
    if (id !== this.#id) this.#knownIds.clear();
    this.#id = id;
    for (const each of [id, ...proven]) this.#knownIds.add(each);
  }

  /** Adds the cluster's id to a pod's report. */
  stamp(report: ReportWorkloadRequest): ReportWorkloadRequest {
    // With this key first, the attributes are in the order in which they are stored.
    return { ...report, attributes: { cluster: this.#id, ...report.attributes } };
  }

  /**
   * Returns the pods for which this cluster can answer. If one of its nodes has joined, that is all
   * of them, even if the cluster was rebuilt. `joined` has the workloads that are nodes.
   */
  async ownPods(
    pods: readonly Registered[],
    joined: readonly Registered[],
    signal: AbortSignal,
  ): Promise<readonly Registered[]> {
    const isOwn = (pod: Registered) => this.#knownIds.has(clusterOf(pod));
    if (pods.every(isOwn) || (await this.#hasNodeAmong(joined, signal))) return pods;
    // The read in `identify` may have failed.
    const id = await this.#readId(signal);
    return pods.filter((pod) => isOwn(pod) || clusterOf(pod) === id);
  }

  /**
   * The UID of kube-system is the conventional id of a cluster:
   * https://opentelemetry.io/docs/specs/semconv/resource/k8s/#cluster
   */
  async #readId(signal: AbortSignal): Promise<string | undefined> {
    return namespaceUid(await this.#list("Namespace", signal), "kube-system");
  }

  async #hasNodeAmong(joined: readonly Registered[], signal: AbortSignal): Promise<boolean> {
    const nodes = (await this.#list("Node", signal)).flatMap((node) => readNode(node) ?? []);
    return hasJoinedNode(nodes, joined);
  }

  /** A failed list is no evidence. The feeds that follow these kinds log such failures. */
  async #list(kind: "Namespace" | "Node", signal: AbortSignal): Promise<readonly unknown[]> {
    return (await this.#cluster.list(kind, signal).catch(() => undefined))?.items ?? [];
  }
}

/** True if one of `nodes` has joined. Clusters often share node names, so an address must match too. */
export function hasJoinedNode(
  nodes: readonly ClusterNode[],
  joined: readonly Registered[],
): boolean {
  const registered = new Map(joined.map(({ id, addresses }) => [id, addresses]));
  return nodes.some(({ report, addresses }) =>
    usableAddresses(addresses).some((each) => registered.get(report.id)?.includes(each)),
  );
}

function clusterOf({ attributes }: Registered): string {
  return attributes.cluster ?? "";
}
