import type { Task } from "@ringwall/actor";
import {
  type HeadEntry,
  type LogSnapshot,
  type RecordPosition,
  type VersionChange,
  VersionLog,
} from "@ringwall/streams";
import type { Inputs, VersionBatch, VersionRecord } from "@ringwall/wire";
import { HistoryIndex } from "./history-index.ts";

/**
 * The state of VERSIONS plus the keeper's own: a history index, and whether the log's inputs have
 * been verified against CONFIG and REGISTRY.
 */
export class KeeperLog extends VersionLog {
  /** Before the first epoch, the heads are yet to be adopted. */
  readonly history = new HistoryIndex((workload) => this.epoch === 0n || this.heads.has(workload));
  #isConfirmed = false;
  #remembered: Inputs | undefined;
  #records = 0;
  #seen = 0;

  /** The highest sequence seen, including records that were not applied. */
  get seen(): number {
    return this.#seen;
  }

  /** The number of records applied by this instance. */
  get records(): number {
    return this.#records;
  }

  /**
   * The inputs that the log referenced before it was lost, kept until CONFIG and REGISTRY are
   * verified to contain them. Checking the replacement log is not enough: it may come from an older
   * copy or another control plane, and reference other inputs that do exist.
   */
  get remembered(): Inputs | undefined {
    return this.#remembered;
  }

  /**
   * Records that CONFIG and REGISTRY contained every referenced state while `epoch` was current.
   */
  confirm(epoch: bigint): void {
    if (epoch === this.epoch && epoch > 0n) {
      this.#isConfirmed = true;
      this.#remembered = undefined;
    }
  }

  /**
   * Handles a replaced stream, whose sequences start again. Keeps the heads and counters, unless
   * the log's inputs were never verified: such a log is treated as another control plane's.
   */
  replaced(reason: string): void {
    this.history.clear();
    this.#seen = 0;
    if (this.#isConfirmed) {
      this.#remembered = this.inputs;
      this.markSuspect(reason);
    } else {
      this.reset();
    }
  }

  override reset(): void {
    this.history.clear();
    this.#seen = 0;
    super.reset();
  }

  override *restore(snapshot: LogSnapshot): Task<void> {
    this.#isConfirmed = false;
    yield* super.restore(snapshot);
  }

  override adopt(
    entries: readonly HeadEntry[],
    inputs: Inputs | undefined,
    at: RecordPosition,
  ): string[] {
    const forgotten = super.adopt(entries, inputs, at);
    this.history.keepOnly(this.heads);
    return forgotten;
  }

  /** Adds a batch of a former partition to the history. */
  indexFormer(batch: VersionBatch, sequence: number): void {
    if (this.epoch === 0n || batch.epoch < this.epoch) this.history.addBatch(batch, sequence);
  }

  /** Applies a record. Records already covered by a checkpoint only update the history index. */
  override fold(record: VersionRecord["record"], place: RecordPosition): VersionChange | undefined {
    const { sequence } = place;
    this.#seen = Math.max(this.#seen, sequence);
    const { epoch } = this;
    const change = super.fold(record, place);
    if (record.case === "batch" && record.value.epoch <= epoch) {
      this.history.addBatch(record.value, sequence);
    }
    for (const workload of change?.forgotten ?? []) this.history.forget(workload);
    this.#records += change === undefined ? 0 : 1;
    this.#isConfirmed &&= epoch === this.epoch;
    return change;
  }
}
