import type { Task } from "@ringwall/actor";
import {
  type Configuration,
  configurationAt,
  followsCluster,
  type WorkloadSpec,
  withClusterPolicies,
  withEditedRoutes,
  workloadSpec,
} from "@ringwall/policy";
import {
  ClusterRecords,
  isStillEnforced,
  nextWorkload,
  RegistryFollower,
  readWorkload,
  WorkloadDecoder,
} from "@ringwall/streams";
import type { CommitPlace, WorkloadRecord } from "@ringwall/wire";
import type { KeeperLogs } from "./context.ts";

/** A workload as it is stored in REGISTRY. */
export interface RegisteredWorkload extends WorkloadSpec {
  /** The commit that put it in enforced mode. Undefined if it is not enforced or none was recorded. */
  readonly enforcedAt: CommitPlace | undefined;
}

/** The keeper's projection of REGISTRY: workloads and Kubernetes policies, followed from first use. */
export class Fleet {
  readonly #context: KeeperLogs;
  readonly #follower: RegistryFollower;
  readonly #workloads = new Map<string, RegisteredWorkload>();
  readonly #decoder = new WorkloadDecoder(() => this.#workloads.size);
  readonly #cluster: ClusterRecords;
  /** The last result of `workloads`, and the number of changes since. */
  #listed: { readonly all: readonly RegisteredWorkload[]; changes: number } | undefined;
  #isStarted = false;

  constructor(context: KeeperLogs) {
    this.#context = context;
    this.#cluster = new ClusterRecords(context.names);
    this.#follower = new RegistryFollower(context, {
      apply: (stored, key) => {
        if (this.#cluster.apply(stored) || key?.kind !== "workload") return;
        const { id } = key;
        const value = readWorkload(id, stored, this.#decoder);
        const next = nextWorkload(this.#workloads.get(id), value, registered);
        if (next === undefined) this.#workloads.delete(id);
        else this.#workloads.set(id, next);
        if (this.#listed !== undefined) this.#listed.changes += 1;
      },
      lost: () => {
        this.#workloads.clear();
        this.#cluster.clear();
        this.#listed = undefined;
      },
    });
  }

  /**
   * Returns all workloads; an unchanged one stays the same object. Returns the previous array unless
   * more than the share `tolerance` of them has changed since. Throws EffectFailed.
   */
  *workloads(tolerance = 0): Task<readonly RegisteredWorkload[]> {
    yield* this.#catchUp();
    if (this.#listed === undefined || this.#listed.changes > this.#listed.all.length * tolerance) {
      this.#listed = { all: [...this.#workloads.values()], changes: 0 };
    }
    return this.#listed.all;
  }

  /** Returns all workloads, taking into account commits that weakened them. Throws EffectFailed. */
  *members(): Task<readonly RegisteredWorkload[]> {
    const { log } = this.#context.config;
    return (yield* this.workloads()).map((record) => {
      const enforced = isStillEnforced(record, log.weakenedBy(record.id));
      const enforcedAt = enforced ? record.enforcedAt : undefined;
      if (enforced === record.enforced && enforcedAt === record.enforcedAt) return record;
      return { ...record, enforced, enforcedAt };
    });
  }

  /** The time for `merge`. */
  get nowMs(): number {
    return this.#context.moment().wallMs;
  }

  /**
   * Returns a configuration as it applies at a time, with the Kubernetes policies that it follows. Give both
   * sides of a commit the same time, so that a deadline is never the commit's effect. Throws EffectFailed.
   */
  *merge(authored: Configuration, unixMs: number): Task<Configuration> {
    const configuration = configurationAt(authored, unixMs);
    if (!followsCluster(configuration)) return configuration;
    yield* this.#catchUp();
    // Admission must not depend on the routes of a cluster's tenants, which have their own budgets.
    return withClusterPolicies(configuration, withEditedRoutes(this.#cluster, []));
  }

  #catchUp(): Task<void> {
    if (!this.#isStarted) this.#follower.start();
    this.#isStarted = true;
    return this.#follower.catchUp();
  }
}

function registered(record: WorkloadRecord): RegisteredWorkload {
  return { ...workloadSpec(record), enforcedAt: record.enforcedAt };
}
