import {
  type Context,
  pause,
  type StoredRecord,
  type StreamState,
  scan,
  streamState,
  type Task,
} from "@ringwall/actor";
import { type WorkloadSpec, workloadSpec } from "@ringwall/policy";
import { type Names, parseRegistryKey, readWorkload } from "@ringwall/streams";
import type { CommitPlace } from "@ringwall/wire";

/** A fleet of at least this size is followed after its first read. A smaller one is cheap to read again. */
const FOLLOWED_WORKLOADS_MIN = 500;

/** REGISTRY is read from the start if the follower does not reach its end after this many polls. */
const CATCH_UP_POLLS = 200;
const POLL_INTERVAL_MS = 10;

/** A workload as it is stored in REGISTRY. */
export interface RegisteredWorkload extends WorkloadSpec {
  /** The commit that put it in enforced mode. Undefined if it is not enforced or none was recorded. */
  readonly enforcedAt: CommitPlace | undefined;
}

/** A copy of REGISTRY that a reader keeps current. */
interface Followed {
  readonly createdUnixNs: bigint;
  readonly workloads: Map<string, RegisteredWorkload>;
  sequence: number;
  readonly stop: () => void;
}

/** Reads the workloads from REGISTRY on demand and caches them. An unchanged one stays the same object. */
export class WorkloadCache {
  readonly #tasks: Context;
  readonly #names: Names;
  #read: { readonly state: StreamState; readonly all: readonly RegisteredWorkload[] } | undefined;
  #followed: Followed | undefined;

  constructor(tasks: Context, names: Names) {
    this.#tasks = tasks;
    this.#names = names;
  }

  /**
   * Returns all workloads. Returns the previous array unless REGISTRY has had more writes since than
   * `tolerance` times the number of workloads. Throws EffectFailed.
   */
  *all(tolerance = 0): Task<readonly RegisteredWorkload[]> {
    const followed = this.#followed;
    const knownSequence = followed?.sequence ?? 0;
    const state = yield* streamState("REGISTRY");
    if (
      this.#read?.state.createdUnixNs === state.createdUnixNs &&
      state.lastSequence >= this.#read.state.lastSequence &&
      state.lastSequence - this.#read.state.lastSequence <= this.#read.all.length * tolerance
    ) {
      return this.#read.all;
    }
    const isSameStream =
      followed?.createdUnixNs === state.createdUnixNs && state.lastSequence >= knownSequence;
    const isCurrent = isSameStream && (yield* this.#catchUp(followed, state.lastSequence));
    const all = [...(isCurrent ? followed.workloads : yield* this.#scan(state)).values()];
    this.#read = { state, all };
    return all;
  }

  /** Call after a NATS reconnect. Removal markers may have expired while the reader was away. */
  reconnected(): void {
    this.#stopFollowing();
  }

  /** Returns false if the reader is lost or stays behind, as it does if the last record has expired. */
  *#catchUp(followed: Followed, sequence: number): Task<boolean> {
    for (let poll = 0; poll < CATCH_UP_POLLS && this.#followed === followed; poll += 1) {
      if (followed.sequence >= sequence) return true;
      yield* pause(POLL_INTERVAL_MS);
    }
    return false;
  }

  *#scan({ createdUnixNs }: StreamState): Task<ReadonlyMap<string, RegisteredWorkload>> {
    this.#stopFollowing();
    const workloads = new Map<string, RegisteredWorkload>();
    const filters = [this.#names.registryAll];
    const what = { stream: "REGISTRY", filters, from: "last-per-subject" } as const;
    const sequence = yield* scan(this.#tasks, what, (stored) => this.#apply(workloads, stored));
    // A concurrent call may have started a reader meanwhile.
    this.#stopFollowing();
    if (workloads.size < FOLLOWED_WORKLOADS_MIN) return workloads;
    const stop = this.#tasks.follow(
      { stream: "REGISTRY", from: sequence + 1 },
      {
        record: (stored) => {
          followed.sequence = stored.sequence;
          this.#apply(workloads, stored);
        },
        lost: () => {
          this.#followed = undefined;
          this.#read = undefined;
        },
      },
    );
    const followed: Followed = { createdUnixNs, workloads, sequence, stop };
    this.#followed = followed;
    return workloads;
  }

  #stopFollowing(): void {
    this.#followed?.stop();
    this.#followed = undefined;
  }

  #apply(workloads: Map<string, RegisteredWorkload>, stored: StoredRecord): void {
    const key = parseRegistryKey(this.#names, stored.subject);
    if (key?.kind !== "workload") return;
    const record = readWorkload(key.id, stored);
    workloads.delete(key.id);
    if (typeof record === "string") return;
    workloads.set(record.id, { ...workloadSpec(record), enforcedAt: record.enforcedAt });
  }
}
