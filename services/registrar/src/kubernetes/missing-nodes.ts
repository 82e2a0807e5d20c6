import { type Api, BusError } from "@ringwall/bus";
import { type ClusterNode, NODE_LABEL } from "@ringwall/kubernetes";
import { partitionOf } from "@ringwall/streams";
import { hasJoinedNode } from "./cluster-identity.ts";
import type { Log } from "./model-feed.ts";
import { readRegistered } from "./registered-workloads.ts";

interface MissingNodesDeps {
  readonly api: Api;
  readonly log: Log;
}

/**
 * Removes the workloads of the nodes that the cluster no longer has. Another cluster would lack them
 * all, so none is removed until one of this cluster's nodes is found in the registry.
 */
export class MissingNodes {
  readonly #deps: MissingNodesDeps;
  readonly #nodes: ReadonlyMap<string, ClusterNode>;
  readonly #onRemoved: (id: string) => void;
  /** The nodes to remove, each with its last state if its deletion was seen. */
  #missing = new Map<string, ClusterNode | undefined>();
  #isOwnCluster = false;
  #isComparisonDue = true;
  #hasWarned = false;

  /** `nodes` is a live view of the cluster, from one list and the watch that follows it. */
  constructor(
    deps: MissingNodesDeps,
    nodes: ReadonlyMap<string, ClusterNode>,
    onRemoved: (id: string) => void,
  ) {
    this.#deps = deps;
    this.#nodes = nodes;
    this.#onRemoved = onRemoved;
  }

  nodeDeleted(node: ClusterNode): void {
    this.#missing.set(node.report.id, node);
  }

  /** Makes the next round compare all registered nodes with the cluster. */
  requestComparison(): void {
    this.#isComparisonDue = true;
  }

  /** Runs one round. A node whose removal has to wait is tried again in the next. */
  async remove(signal: AbortSignal): Promise<void> {
    const needsProof = this.#missing.size > 0 && !this.#isOwnCluster;
    if (this.#isComparisonDue || needsProof) await this.#compare(signal);
    if (signal.aborted || this.#missing.size === 0) return;
    if (!this.#isOwnCluster) return this.#warn();
    await Promise.all([...this.#missing.keys()].map((id) => this.#remove(id)));
  }

  async #compare(signal: AbortSignal): Promise<void> {
    this.#isComparisonDue = false;
    const { nodes } = await readRegistered(this.#deps, signal, { selector: `${NODE_LABEL}=true` });
    const deleted = [...this.#missing.values()].filter((node) => node !== undefined);
    this.#isOwnCluster ||= hasJoinedNode([...this.#nodes.values(), ...deleted], nodes);
    const missing = nodes.filter(({ id }) => !this.#nodes.has(id));
    this.#missing = new Map(missing.map(({ id }) => [id, this.#missing.get(id)]));
  }

  async #remove(id: string): Promise<void> {
    if (this.#nodes.has(id)) return void this.#missing.delete(id);
    try {
      // A registrar that does not know `deletedNode` obeys `podOnly`, and keeps the node.
      const request = { id, podOnly: true, deletedNode: true };
      const options = { partition: partitionOf(id), internal: true };
      const { error } = await this.#deps.api.call("workload.deregister", request, options);
      if (error?.code === "unavailable" || error?.code === "conflict") return;
      this.#missing.delete(id);
      if (error !== undefined) return;
      this.#deps.log("info", "a deleted node was removed", { workload: id });
      if (!this.#nodes.has(id)) this.#onRemoved(id);
    } catch (error) {
      if (!(error instanceof BusError)) throw error;
    }
  }

  #warn(): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#deps.log("warn", "the cluster has none of the registered nodes; keeping them", {
      nodes: this.#missing.size,
      what_to_do: "check KUBECONFIG, or remove them with `ringwall workload deregister`",
    });
  }
}
