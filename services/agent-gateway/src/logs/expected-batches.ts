import {
  ALL_PARTITIONS,
  fromPartitionMask,
  isBelow,
  isLaterCommit,
  sameInputs,
  sameWideSets,
} from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import { BATCH_WAIT_MS, MAX_BATCH_WAIT_MS } from "../limits.ts";
import type { Logs } from "./logs.ts";

/** Maximum number of incomplete changes that are tracked. The oldest is dropped first. */
const MAX_CHANGES = 32;

/** The next batch may take this many times as long as the slowest one of the last `PACE_KEPT_MS`. */
const PACE_FACTOR = 4;
const PACE_KEPT_MS = 30_000;

/** A change of which some batches have been read. */
interface IncompleteChange {
  readonly inputs: Inputs;
  readonly missing: Set<number>;
  /** Monotonic. */
  readonly firstBatchMs: number;
  /** For how long the gateway has been able to read since the last batch. */
  idleMs: number;
}

/**
 * Tracks the parts of changes that have not been read yet. A change reaches VERSIONS as one batch per
 * partition, and each batch lists all partitions of the change.
 *
 * A batch is expected for as long as its change makes progress. Every partition confirms a commit, so
 * such a batch is given up only after `MAX_BATCH_WAIT_MS`. For a change of REGISTRY the list is only a
 * hint, because another renderer may have cut the changes differently. Such a batch is expected at
 * the pace that the services have shown lately.
 */
export class ExpectedBatches {
  readonly #logs: Pick<Logs, "partition">;
  #changes: IncompleteChange[] = [];
  /** The partitions that have missed a commit and sent nothing since. Their owners may be dead. */
  readonly #silent = new Set<number>();
  #slowest = { waitMs: 0, atMs: 0 };

  constructor(logs: Pick<Logs, "partition">) {
    this.#logs = logs;
  }

  get isEmpty(): boolean {
    return this.#changes.length === 0;
  }

  /** Returns a wanted partition whose batch is expected, of a change that began by `untilMs`. */
  find(untilMs: number, isWanted: (partition: number) => boolean): number | undefined {
    for (const change of this.#changes) {
      if (change.firstBatchMs > untilMs) continue;
      for (const partition of change.missing)
        if (isWanted(partition) && this.#isExpected(change, partition)) return partition;
    }
    return undefined;
  }

  /** Call after a record was applied to a partition. */
  update(partition: number, nowMs: number): void {
    const { inputs, reached, changedPartitions } = this.#logs.partition(partition);
    if (nowMs - this.#slowest.atMs > PACE_KEPT_MS) this.#slowest = { waitMs: 0, atMs: nowMs };
    this.#silent.delete(partition);
    for (const change of this.#changes) {
      if (!change.missing.has(partition) || isBelow(reached, change.inputs)) continue;
      const isSlowest = change.idleMs >= this.#slowest.waitMs && sameInputs(inputs, change.inputs);
      if (isSlowest) this.#slowest = { waitMs: change.idleMs, atMs: nowMs };
      change.missing.delete(partition);
      change.idleMs = 0;
    }
    if (inputs !== undefined && !this.#changes.some((each) => sameInputs(each.inputs, inputs))) {
      const isMissing = (other: number) => isBelow(this.#logs.partition(other).reached, inputs);
      const missing = new Set(fromPartitionMask(changedPartitions).filter(isMissing));
      this.#changes.push({ inputs, missing, firstBatchMs: nowMs, idleMs: 0 });
    }
    this.#changes = this.#changes.filter(({ missing }) => missing.size > 0).slice(-MAX_CHANGES);
  }

  /** Call when a partition has got the new wide sets of `inputs`. All others will get them too. */
  expectWideSets(inputs: Inputs, nowMs: number): void {
    const missing = ALL_PARTITIONS.filter((partition) => {
      const { reached } = this.#logs.partition(partition);
      return isBelow(reached, inputs) && !sameWideSets(reached, inputs);
    });
    const known = this.#changes.find((each) => sameInputs(each.inputs, inputs));
    for (const partition of missing) known?.missing.add(partition);
    if (known === undefined && missing.length > 0)
      this.#changes.push({ inputs, missing: new Set(missing), firstBatchMs: nowMs, idleMs: 0 });
  }

  /** Call on each tick of a timer, with its interval. Time in which the gateway was busy does not count. */
  age(intervalMs: number): void {
    for (const change of this.#changes) {
      change.idleMs += intervalMs;
      if (change.idleMs < MAX_BATCH_WAIT_MS) continue;
      for (const partition of change.missing) {
        if (isLaterCommit(change.inputs, this.#logs.partition(partition).reached))
          this.#silent.add(partition);
      }
    }
    this.#changes = this.#changes.filter(({ idleMs }) => idleMs < MAX_BATCH_WAIT_MS);
  }

  #isExpected({ inputs, idleMs }: IncompleteChange, partition: number): boolean {
    const { reached } = this.#logs.partition(partition);
    if (!isBelow(reached, inputs)) return false;
    if (idleMs < BATCH_WAIT_MS) return true;
    if (this.#silent.has(partition)) return false;
    return isLaterCommit(inputs, reached) || idleMs < this.#slowest.waitMs * PACE_FACTOR;
  }
}
