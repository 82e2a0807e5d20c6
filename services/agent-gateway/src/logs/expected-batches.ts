import { fromPartitionMask, isBelow, sameInputs } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import { BATCH_GAP_MS } from "../limits.ts";
import type { Logs } from "./logs.ts";

/** Maximum number of incomplete changes that are tracked. The oldest is dropped first. */
const MAX_CHANGES = 32;

/** A change of which some batches have been read. Times are monotonic. */
interface IncompleteChange {
  readonly inputs: Inputs;
  readonly missing: Set<number>;
  readonly firstBatchMs: number;
  lastBatchMs: number;
}

/**
 * Tracks the parts of changes that have not been read yet. A change reaches VERSIONS as one batch per
 * partition, and each batch lists all partitions of the change. The list is only a hint: a wrong one
 * delays a push by `BATCH_GAP_MS`, or splits it.
 */
export class ExpectedBatches {
  readonly #logs: Pick<Logs, "partition">;
  #changes: IncompleteChange[] = [];

  constructor(logs: Pick<Logs, "partition">) {
    this.#logs = logs;
  }

  /** Returns the missing partitions of each change that began by `untilMs` and is still arriving. */
  missing(nowMs: number, untilMs: number): ReadonlySet<number>[] {
    return this.#changes
      .filter((change) => change.firstBatchMs <= untilMs && isArriving(change, nowMs))
      .map((change) => change.missing);
  }

  /** Call after a record was applied to a partition. */
  update(partition: number, nowMs: number): void {
    const { inputs, reached, changedPartitions } = this.#logs.partition(partition);
    for (const change of this.#changes) {
      const isRead = change.missing.has(partition) && !isBelow(reached, change.inputs);
      if (!isRead) continue;
      change.missing.delete(partition);
      change.lastBatchMs = nowMs;
    }
    if (inputs !== undefined && !this.#changes.some((each) => sameInputs(each.inputs, inputs))) {
      const isMissing = (other: number) => isBelow(this.#logs.partition(other).reached, inputs);
      const missing = new Set(fromPartitionMask(changedPartitions).filter(isMissing));
      this.#changes.push({ inputs, missing, firstBatchMs: nowMs, lastBatchMs: nowMs });
    }
    this.#changes = this.#changes
      .filter((change) => change.missing.size > 0 && isArriving(change, nowMs))
      .slice(-MAX_CHANGES);
  }
}

function isArriving({ lastBatchMs }: IncompleteChange, nowMs: number): boolean {
  return nowMs - lastBatchMs < BATCH_GAP_MS;
}
