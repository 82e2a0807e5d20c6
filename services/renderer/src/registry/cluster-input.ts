import { type Configuration, followsCluster, withClusterPolicies } from "@ringwall/policy";
import type { ClusterRecords } from "@ringwall/streams";

/** How long rendering waits for the registrar to finish changing pods and policies together. */
const UPDATE_WAIT_MS = 1_000;

/** Merges a Kubernetes cluster's policies into the configuration that is rendered. */
export class ClusterInput {
  readonly #records: ClusterRecords;
  #last: { authored: Configuration; sequence: number; merged: Configuration } | undefined;
  /** Monotonic time at which a render first had to wait for the current update. */
  #waitingSinceMs: number | undefined;

  constructor(records: ClusterRecords) {
    this.#records = records;
  }

  /** Returns the merged configuration. It is the same object until an input changes. */
  merge(authored: Configuration): Configuration {
    const { sequence, index } = this.#records;
    if (index?.updating !== true) this.#waitingSinceMs = undefined;
    if (this.#last?.authored !== authored || this.#last.sequence !== sequence) {
      this.#last = { authored, sequence, merged: withClusterPolicies(authored, this.#records) };
    }
    return this.#last.merged;
  }

  /**
   * True if rendering should wait for an update to end. Rendering meanwhile is safe, but it would
   * record a refusal for every pod in scope and withdraw it moments later.
   */
  shouldWait(authored: Configuration | undefined, nowMs: number): boolean {
    if (authored === undefined || !followsCluster(authored)) return false;
    if (this.#records.index?.updating !== true) return false;
    this.#waitingSinceMs ??= nowMs;
    return nowMs - this.#waitingSinceMs < UPDATE_WAIT_MS;
  }
}
