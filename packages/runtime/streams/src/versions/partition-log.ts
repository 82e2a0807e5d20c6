import type { StoredRecord } from "@ringwall/actor";
import {
  type EpochBegin,
  type Inputs,
  type LogPosition,
  toHex,
  type VersionBatch,
  type VersionRecord,
} from "@ringwall/wire";
import type { PartitionSnapshot } from "./checkpoints.ts";
import { HeadTable, type LoggedHead } from "./head-table.ts";
import { listHeads, loadHeads } from "./stored-heads.ts";
import { type Advance, decodeHead, type HeadState } from "./version-records.ts";

/** The sequence of a record and the time it was stored. */
export type RecordPosition = Pick<StoredRecord, "sequence" | "timeUnixMs">;

/** The effect of one VERSIONS record on a partition. */
export interface VersionChange {
  readonly advances: readonly Advance[];
  /** Workloads that were removed, refused or accepted again, which can affect their delivery. */
  readonly touched: readonly string[];
  /** Removed workloads whose tombstones were dropped. */
  readonly forgotten: readonly string[];
  /** True if a new epoch starts, which affects every workload of the partition. */
  readonly all: boolean;
}

/**
 * The state built by replaying (folding) one partition of VERSIONS. A record is applied if it
 * continues the current epoch at a higher sequence, or starts a higher epoch at any sequence. Other
 * records are ignored.
 */
export class PartitionLog {
  readonly #table = new HeadTable();
  /** The heads of the live and the recently removed workloads. */
  readonly heads: ReadonlyMap<string, LoggedHead> = this.#table.heads;
  /** Maps each workload whose newest body the renderer refused to the reason. */
  readonly refused = new Map<string, string>();
  #epoch = 0n;
  #isEpochOpen = false;
  #inputs: Inputs | undefined;
  #reached: Inputs | undefined;
  #rendered: LogPosition | undefined;
  #lastSequence = 0;
  #unread = 0n;
  #suspicion: string | undefined;

  /** The highest version of any forgotten workload. A workload without a head starts above it. */
  get floor(): number {
    return this.#table.floor;
  }

  /** Epoch of the partition; 0 before its first record. */
  get epoch(): bigint {
    return this.#epoch;
  }

  /** True while the last part of a multi-part EpochBegin is outstanding. */
  get isEpochOpen(): boolean {
    return this.#isEpochOpen;
  }

  /** The highest epoch seen in a batch whose EpochBegin was not read; 0 if there is none. */
  get unreadEpoch(): bigint {
    return this.#unread > this.#epoch ? this.#unread : 0n;
  }

  /** Inputs of the last applied record. */
  get inputs(): Inputs | undefined {
    return this.#inputs;
  }

  /** Inputs of the last complete batch. */
  get reached(): Inputs | undefined {
    return this.#reached;
  }

  /** Position of the last batch in RENDERED. If undefined, the next batch must be a full one. */
  get rendered(): LogPosition | undefined {
    return this.#rendered;
  }

  /** Sequence of the last record that was applied or that the restored checkpoint covers. */
  get lastSequence(): number {
    return this.#lastSequence;
  }

  /** Why this state does not match the stream, if it does not. A higher epoch clears it. */
  get suspicion(): string | undefined {
    return this.#suspicion;
  }

  /** Records that the stream was recreated or rolled back. */
  markSuspect(reason: string): void {
    this.#suspicion ??= reason;
  }

  /** Returns the heads and the floor, as a checkpoint or the start of an epoch stores them. */
  headsToStore(): [string, HeadState][] {
    return listHeads(this.#table);
  }

  /** Restores the state from a checkpoint. */
  restore(snapshot: PartitionSnapshot): void {
    this.#epoch = snapshot.epoch;
    this.#lastSequence = snapshot.coveredSequence;
    this.#inputs = snapshot.inputs;
    this.#reached = snapshot.inputs;
    this.#rendered = snapshot.rendered;
    this.#table.clear();
    const { heads, timeUnixMs, coveredSequence } = snapshot;
    loadHeads(this.#table, heads, timeUnixMs, coveredSequence);
    this.#table.prune(timeUnixMs);
  }

  reset(): void {
    this.restore(EMPTY_SNAPSHOT);
    this.refused.clear();
    this.#isEpochOpen = false;
    this.#unread = 0n;
    this.#suspicion = undefined;
  }

  /** Applies a record and returns its effect, or undefined if the record was ignored. */
  fold(record: VersionRecord["record"], position: RecordPosition): VersionChange | undefined {
    switch (record.case) {
      case "batch":
        return this.#applyBatch(record.value, position.sequence);
      case "epochBegin":
        return this.#applyEpoch(record.value, position);
      case undefined:
        return undefined;
    }
  }

  #applyBatch(batch: VersionBatch, sequence: number): VersionChange | undefined {
    if (batch.epoch > this.#unread) this.#unread = batch.epoch;
    if (batch.epoch !== this.#epoch || sequence <= this.#lastSequence) return undefined;
    const timeUnixMs = Number(batch.timeUnixMs);
    const advances: Advance[] = [];
    for (const step of batch.steps) {
      const fromDigest = toHex(step.fromDigest);
      const toDigest = toHex(step.toDigest);
      for (const { workload, fromVersion: from, toVersion: to } of step.advances) {
        const toVersion = Number(to);
        this.#setHead(workload, { version: toVersion, digest: toDigest }, timeUnixMs, sequence);
        advances.push({ workload, fromVersion: Number(from), toVersion, fromDigest, toDigest });
      }
    }
    for (const { workload, version } of batch.tombstones) {
      this.#setHead(workload, { version: Number(version), digest: "" }, timeUnixMs, sequence);
    }
    for (const { workload, reason } of batch.refused) this.refused.set(workload, reason);
    for (const workload of batch.accepted) this.refused.delete(workload);
    this.#inputs = batch.inputs;
    this.#reached = batch.more ? this.#reached : batch.inputs;
    this.#rendered = batch.rendered;
    this.#lastSequence = sequence;
    const touched = [...batch.tombstones, ...batch.refused].map(({ workload }) => workload);
    const forgotten = this.#table.prune(timeUnixMs);
    return { advances, touched: [...touched, ...batch.accepted], forgotten, all: false };
  }

  #setHead(workload: string, head: HeadState, timeUnixMs: number, sequence: number): void {
    this.#table.set(workload, head, timeUnixMs, sequence);
    if (this.refused.size > 0) this.refused.delete(workload);
  }

  #applyEpoch(
    begin: EpochBegin,
    { sequence, timeUnixMs }: RecordPosition,
  ): VersionChange | undefined {
    const continues = begin.epoch === this.#epoch && this.#isEpochOpen;
    if (!continues && begin.epoch <= this.#epoch) return undefined;
    if (!continues) {
      this.#table.clear();
      this.refused.clear();
      this.#epoch = begin.epoch;
      this.#rendered = undefined;
      this.#suspicion = undefined;
    }
    const heads = begin.heads.map((head) => [head.workload, decodeHead(head)] as const);
    loadHeads(this.#table, heads, timeUnixMs, sequence);
    this.#inputs = begin.inputs;
    this.#reached = begin.inputs;
    this.#isEpochOpen = begin.more;
    this.#lastSequence = sequence;
    return { advances: [], touched: [], forgotten: this.#table.prune(timeUnixMs), all: true };
  }
}

const EMPTY_SNAPSHOT: PartitionSnapshot = {
  epoch: 0n,
  coveredSequence: 0,
  inputs: undefined,
  rendered: undefined,
  heads: [],
  timeUnixMs: 0,
};
