import { equals } from "@bufbuild/protobuf";
import { type Api, BusError } from "@ringwall/bus";
import { nodeReport } from "@ringwall/kubernetes";
import { partitionOf } from "@ringwall/streams";
import { type NodeReport, NodeReportSchema } from "@ringwall/wire";
import type { Cluster } from "./cluster.ts";
import { followCluster } from "./cluster-feed.ts";
import { pause } from "./pause.ts";

/** How often unwritten nodes are sent. A node that has not joined yet stays unwritten. */
const WRITE_INTERVAL_MS = 1_000;

/** How often all nodes are sent, in case a node's workload was deregistered and joined again. */
const RESYNC_INTERVAL_MS = 60_000;

/** Maximum nodes per request, to stay under the message size limit. */
const MAX_BATCH_NODES = 32;

const FORBIDDEN = 403;

interface NodeSyncDeps {
  readonly cluster: Cluster;
  readonly api: Pick<Api, "call">;
  readonly log: (level: "info" | "warn" | "error", message: string, fields: object) => void;
}

/**
 * Copies the labels and pod CIDRs of a cluster's nodes to the workloads that joined as those nodes.
 * The workload of a deleted node keeps both, because its agent may still run pods.
 */
export class NodeSync {
  readonly #deps: NodeSyncDeps;
  readonly #signal: AbortSignal;
  readonly #nodes = new Map<string, NodeReport>();
  readonly #unwritten = new Set<string>();
  #isForbidden = false;

  constructor(deps: NodeSyncDeps, signal: AbortSignal) {
    this.#deps = deps;
    this.#signal = signal;
  }

  /** Runs until the signal aborts. */
  async run(): Promise<void> {
    const following = followCluster(
      this.#deps.cluster,
      {
        listed: (_kind, items) => {
          this.#nodes.clear();
          for (const item of items) this.#update(item, false);
        },
        changed: ({ type, object }) => this.#update(object, type === "DELETED"),
        failed: (kind, detail, status) => {
          if (status === FORBIDDEN) this.#warnForbidden();
          else this.#deps.log("warn", "Kubernetes can't be read; trying again", { kind, detail });
        },
      },
      this.#signal,
      ["Node"],
    );
    await Promise.all([following, this.#keepWriting()]);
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
    const report = nodeReport(object);
    if (report === undefined) return;
    const before = this.#nodes.get(report.id);
    if (isDeleted) {
      this.#nodes.delete(report.id);
    } else if (before === undefined || !equals(NodeReportSchema, before, report)) {
      this.#nodes.set(report.id, report);
      this.#unwritten.add(report.id);
    }
  }

  async #keepWriting(): Promise<void> {
    const signal = this.#signal;
    for (let round = 1; !signal.aborted; round += 1) {
      if (round % (RESYNC_INTERVAL_MS / WRITE_INTERVAL_MS) === 0) {
        for (const id of this.#nodes.keys()) this.#unwritten.add(id);
      }
      await Promise.all([...this.#takeBatches()].map(([at, nodes]) => this.#write(at, nodes)));
      await pause(WRITE_INTERVAL_MS, signal);
    }
  }

  /** Takes up to one request's worth of unwritten nodes for each partition. */
  #takeBatches(): Map<number, NodeReport[]> {
    const batches = new Map<number, NodeReport[]>();
    for (const id of this.#unwritten) {
      const report = this.#nodes.get(id);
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
