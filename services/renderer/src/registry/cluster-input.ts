import type { StoredRecord } from "@ringwall/actor";
import { type Configuration, followsCluster, withClusterPolicies } from "@ringwall/policy";
import { ClusterRecords, type Names } from "@ringwall/streams";

/** How long rendering waits for the registrar to finish changing pods and policies together. */
const UPDATE_WAIT_MS = 1_000;

/** Merges a Kubernetes cluster's policies into the configuration that is rendered. */
export class ClusterInput {
  readonly #records: ClusterRecords;
  #last: { authored: Configuration; merged: Configuration } | undefined;
  /** Monotonic time at which a render first had to wait for the current update. */
  #waitingSinceMs: number | undefined;

  constructor(names: Names) {
    this.#records = new ClusterRecords(names);
  }

  /** The namespaces that the policies were translated for. The same object until the index changes. */
  get namespaces(): readonly string[] | undefined {
    return this.#records.index?.namespaces;
  }

  /** Applies a REGISTRY record. Returns false if it is not part of the cluster's policies. */
  apply(record: StoredRecord): boolean {
    const isApplied = this.#records.apply(record);
    if (isApplied) this.#last = undefined;
    return isApplied;
  }

  /** Returns the merged configuration. It is the same object until an input changes. */
  merge(authored: Configuration): Configuration {
    if (this.#records.index?.updating !== true) this.#waitingSinceMs = undefined;
    if (this.#last?.authored !== authored) {
      this.#last = { authored, merged: withClusterPolicies(authored, this.#records) };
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
