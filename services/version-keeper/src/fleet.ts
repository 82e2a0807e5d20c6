import { readLast, type StoredRecord, scan, type Task } from "@ringwall/actor";
import { type Configuration, followsCluster, withClusterPolicies } from "@ringwall/policy";
import { ClusterRecords, isLaterCommit } from "@ringwall/streams";
import type { KeeperLogs } from "./context.ts";
import { type RegisteredWorkload, WorkloadCache } from "./workload-cache.ts";

/** A scan misses an index that is replaced meanwhile, so it is repeated up to this many times. */
const CLUSTER_READS_MAX = 3;

/** Reads the workloads and the Kubernetes policies from REGISTRY on demand, and caches them. */
export class Fleet {
  readonly #context: KeeperLogs;
  readonly workloads: WorkloadCache;
  readonly #cluster: ClusterRecords;
  /** The index record in `#cluster`. */
  #index: StoredRecord | undefined;

  constructor(context: KeeperLogs) {
    this.#cluster = new ClusterRecords(context.names);
    this.#context = context;
    this.workloads = new WorkloadCache(context.tasks, context.names);
  }

  /** Returns all workloads, taking into account commits that weakened them. Throws EffectFailed. */
  *members(): Task<readonly RegisteredWorkload[]> {
    const { log } = this.#context.config;
    return (yield* this.workloads.all()).map((record) => {
      const { id, enforcedAt } = record;
      const enforced = record.enforced && !isLaterCommit(log.weakenedBy(id), enforcedAt);
      return { ...record, enforced, enforcedAt: enforced ? enforcedAt : undefined };
    });
  }

  /** Adds the Kubernetes policies to a configuration that follows them. Throws EffectFailed. */
  *merge(configuration: Configuration): Task<Configuration> {
    if (!followsCluster(configuration)) return configuration;
    yield* this.#readCluster();
    return withClusterPolicies(configuration, this.#cluster);
  }

  /** Reads the `k.` records until the index that was read is the latest one. */
  *#readCluster(): Task<void> {
    const { names, tasks } = this.#context;
    const keys = {
      stream: "REGISTRY",
      filters: [names.clusterAll],
      from: "last-per-subject",
    } as const;
    for (let tries = 0; tries < CLUSTER_READS_MAX; tries += 1) {
      const latest = yield* readLast("REGISTRY", names.clusterIndex);
      const known = this.#index;
      if (latest?.sequence === known?.sequence && latest?.timeUnixMs === known?.timeUnixMs) return;
      const stored: StoredRecord[] = [];
      yield* scan(tasks, keys, (record) => {
        stored.push(record);
      });
      this.#index = stored.findLast(({ subject }) => subject === names.clusterIndex);
      this.#cluster.clear();
      for (const record of stored) this.#cluster.apply(record);
    }
  }
}
