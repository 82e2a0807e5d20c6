import { equals } from "@bufbuild/protobuf";
import { BusError } from "@ringwall/bus";
import { type ClusterNode, readNode } from "@ringwall/kubernetes";
import { partitionOf } from "@ringwall/streams";
import { type NodeReport, NodeReportSchema } from "@ringwall/wire";
import { followCluster } from "./cluster-feed.ts";
import { MissingNodes } from "./missing-nodes.ts";
import { pause } from "./pause.ts";
import { StartupTaint, type StartupTaintDeps } from "./startup-taint.ts";

/** How often unwritten nodes are sent. A node that has not joined yet stays unwritten. */
const WRITE_INTERVAL_MS = 1_000;

/** How often all nodes are sent and compared, in case a join crossed a change of its Node. */
const RESYNC_INTERVAL_MS = 60_000;

/** Maximum nodes per request, to stay under the message size limit. */
const MAX_BATCH_NODES = 32;

const FORBIDDEN = 403;

interface NodeSyncDeps extends StartupTaintDeps {
  /** Called with true once a deleted node has left the registry, and with false for each new Node. */
  readonly setNodeDeleted: (id: string, isDeleted: boolean) => void;
}

/**
 * Copies the labels and pod CIDRs of a cluster's nodes to the workloads that joined as those nodes.
 * It also drives the removal of deleted nodes and of the start-up taint.
 */
export class NodeSync {
  readonly #deps: NodeSyncDeps;
  readonly #signal: AbortSignal;
  readonly #nodes = new Map<string, ClusterNode>();
  readonly #taint: StartupTaint;
  readonly #unwritten = new Set<string>();
  /** Undefined while `#nodes` may be out of date. */
  #missing: MissingNodes | undefined;
  #isForbidden = false;

  constructor(deps: NodeSyncDeps, signal: AbortSignal) {
    this.#deps = deps;
    this.#signal = signal;
    this.#taint = new StartupTaint(deps);
  }

  /** Runs until the signal aborts. */
  async run(): Promise<void> {
    const following = followCluster(
      this.#deps.cluster,
      {
        relistsAfterFailure: true,
        listed: (_kind, items) => this.#listed(items),
        changed: ({ type, object }) => this.#update(object, type === "DELETED"),
        failed: (kind, detail, status) => {
          this.#missing = undefined;
          if (status === FORBIDDEN) this.#warnForbidden();
          else this.#deps.log("warn", "Kubernetes can't be read; trying again", { kind, detail });
        },
      },
      this.#signal,
      ["Node"],
    );
    await Promise.all([following, this.#keepWriting(), this.#keepRemovingTaints()]);
  }

  #listed(items: readonly unknown[]): void {
    for (const id of this.#nodes.keys()) this.#taint.nodeChanged(id, undefined);
    this.#nodes.clear();
    for (const item of items) this.#update(item, false);
    const onRemoved = (id: string) => this.#deps.setNodeDeleted(id, true);
    this.#missing = new MissingNodes(this.#deps, this.#nodes, onRemoved);
  }

  #warnForbidden(): void {
    if (this.#isForbidden) return;
    this.#isForbidden = true;
    this.#deps.log("warn", "the registrar may not read nodes, so they get no labels or pod CIDRs", {
      effect: "a new pod is open until its node's agent has bound its address",
      what_to_do: "grant the registrar's ClusterRole list and watch on nodes",
    });
  }

  #update(object: unknown, isDeleted: boolean): void {
    const node = readNode(object);
    if (node === undefined) return;
    const { id } = node.report;
    const before = this.#nodes.get(id);
    this.#taint.nodeChanged(id, isDeleted ? undefined : node);
    if (isDeleted) {
      this.#nodes.delete(id);
      this.#missing?.nodeDeleted(node);
      return;
    }
    this.#nodes.set(id, node);
    if (before === undefined) this.#deps.setNodeDeleted(id, false);
    if (!before || !equals(NodeReportSchema, before.report, node.report)) this.#unwritten.add(id);
  }

  /** Runs apart from the writes, so that a slow API server does not delay them. */
  async #keepRemovingTaints(): Promise<void> {
    while (!this.#signal.aborted) {
      await this.#taint.remove(this.#signal);
      await pause(WRITE_INTERVAL_MS, this.#signal);
    }
  }

  async #keepWriting(): Promise<void> {
    const signal = this.#signal;
    for (let round = 1; !signal.aborted; round += 1) {
      if (round % (RESYNC_INTERVAL_MS / WRITE_INTERVAL_MS) === 0) {
        for (const id of this.#nodes.keys()) this.#unwritten.add(id);
        this.#missing?.requestComparison();
      }
      await this.#missing?.remove(signal);
      await Promise.all([...this.#takeBatches()].map(([at, nodes]) => this.#write(at, nodes)));
      await pause(WRITE_INTERVAL_MS, signal);
    }
  }

  /** Takes up to one request's worth of unwritten nodes for each partition. */
  #takeBatches(): Map<number, NodeReport[]> {
    const batches = new Map<number, NodeReport[]>();
    for (const id of this.#unwritten) {
      const report = this.#nodes.get(id)?.report;
      const batch = batches.get(partitionOf(id)) ?? [];
      if (batch.length === MAX_BATCH_NODES) continue;
      this.#unwritten.delete(id);
      if (report !== undefined) batches.set(partitionOf(id), [...batch, report]);
    }
    return batches;
  }

  async #write(partition: number, nodes: NodeReport[]): Promise<void> {
    let retried = nodes.map(({ id }) => id);
    try {
      const options = { partition, internal: true };
      const { error, unjoined } = await this.#deps.api.call(
        "workload.presence",
        { nodes },
        options,
      );
      if (error?.code !== "unavailable") retried = unjoined;
      if (error !== undefined && error.code !== "unavailable") {
        this.#deps.log("warn", "a node's labels and pod CIDRs were refused", {
          error: error.message,
        });
      }
    } catch (error) {
      if (!(error instanceof BusError)) throw error;
    }
    for (const id of retried) this.#unwritten.add(id);
  }
}
