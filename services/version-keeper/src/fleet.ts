import {
  readLast,
  type StoredRecord,
  type StreamState,
  scan,
  streamState,
  type Task,
} from "@ringwall/actor";
import {
  type Configuration,
  followsCluster,
  type WorkloadSpec,
  withClusterPolicies,
  workloadSpec,
} from "@ringwall/policy";
import { ClusterRecords, isLaterCommit, parseRegistryKey, readWorkload } from "@ringwall/streams";
import type { CommitPlace, WorkloadRecord } from "@ringwall/wire";
import type { KeeperLogs } from "./context.ts";

/** A scan misses an index that is replaced meanwhile, so it is repeated up to this many times. */
const CLUSTER_READS_MAX = 3;

/** A workload as currently registered. */
export interface FleetMember extends WorkloadSpec {
  /**
   * The commit that put it in enforced mode. Undefined if it is not enforced or none was recorded.
   */
  readonly enforcedAt: CommitPlace | undefined;
}

/** Reads the workloads from REGISTRY on demand and caches them. */
export class Fleet {
  readonly #context: KeeperLogs;
  #read: { readonly state: StreamState; readonly records: readonly WorkloadRecord[] } | undefined;
  readonly #cluster: ClusterRecords;
  /** The index record in `#cluster`. */
  #index: StoredRecord | undefined;

  constructor(context: KeeperLogs) {
    this.#cluster = new ClusterRecords(context.names);
    this.#context = context;
  }

  /** Returns all workloads, taking into account commits that weakened them. Throws EffectFailed. */
  *members(): Task<readonly FleetMember[]> {
    const { log } = this.#context.config;
    return (yield* this.records()).map((record) => {
      const { id, enforcedAt } = record;
      const enforced = record.enforced && !isLaterCommit(log.weakenedBy(id), enforcedAt);
      return { ...workloadSpec(record), enforced, enforcedAt: enforced ? enforcedAt : undefined };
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

  /**
   * The stored records. REGISTRY is read again only if it has had more writes since the last read than
   * `tolerance` times the number of workloads. Throws EffectFailed.
   */
  *records(tolerance = 0): Task<readonly WorkloadRecord[]> {
    const state = yield* streamState("REGISTRY");
    if (
      this.#read?.state.createdUnixNs === state.createdUnixNs &&
      state.lastSequence >= this.#read.state.lastSequence &&
      state.lastSequence - this.#read.state.lastSequence <= this.#read.records.length * tolerance
    ) {
      return this.#read.records;
    }
    const records: WorkloadRecord[] = [];
    const { names, tasks } = this.#context;
    const workloads = {
      stream: "REGISTRY",
      filters: [names.registryAll],
      from: "last-per-subject",
    } as const;
    yield* scan(tasks, workloads, (stored) => {
      const key = parseRegistryKey(names, stored.subject);
      const record = key?.kind === "workload" ? readWorkload(key.id, stored) : "removed";
      if (typeof record !== "string") records.push(record);
    });
    this.#read = { state, records };
    return records;
  }
}
