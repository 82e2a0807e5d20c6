import { type StreamState, scan, streamState, type Task } from "@ringwall/actor";
import { type WorkloadSpec, workloadSpec } from "@ringwall/policy";
import { isLaterCommit, parseRegistryKey, readWorkload } from "@ringwall/streams";
import type { CommitPlace, WorkloadRecord } from "@ringwall/wire";
import type { KeeperLogs } from "./context.ts";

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

  constructor(context: KeeperLogs) {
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
