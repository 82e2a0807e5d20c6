import { type StoredRecord, type Task, yieldToMailbox } from "@ringwall/actor";
import {
  type EpochBegin,
  type Inputs,
  type LogPosition,
  toHex,
  type VersionBatch,
  type VersionRecord,
} from "@ringwall/wire";
import { isBelow } from "../inputs.ts";
import type { LogSnapshot } from "./checkpoints.ts";
import { HeadTable, type LoggedHead } from "./head-table.ts";
import { type Advance, decodeHeads, type HeadEntry, type StoredHead } from "./version-records.ts";

/** The floor is listed as a tombstone of this id, which no workload can have. */
export const FLOOR_ID = "*";

/** The sequence of a record and the time it was stored. */
export type RecordPosition = Pick<StoredRecord, "sequence" | "timeUnixMs">;

/** The effect of one VERSIONS record. */
export interface VersionChange {
  readonly advances: readonly Advance[];
  /** Those of the advanced workloads that were waiting, each with its entry of `waiting`. */
  readonly late: ReadonlyMap<string, Inputs | undefined>;
  /** Workloads that were removed, refused, left waiting or accepted again. That can affect their delivery. */
  readonly touched: readonly string[];
  /** Removed workloads whose tombstones were dropped. */
  readonly forgotten: readonly string[];
  /** `VersionBatch.urgent`. */
  readonly urgent?: readonly string[];
  /** True if a new epoch starts, which affects every workload. */
  readonly all: boolean;
}

/**
 * The state built by replaying (folding) VERSIONS. A record is applied if it continues the current
 * epoch at a higher sequence, or starts a higher epoch at any sequence. Other records are ignored.
 */
export class VersionLog {
  readonly #table: HeadTable;
  readonly #refused = new Map<string, string>();
  readonly #waiting = new Map<string, Inputs | undefined>();
  /** The heads of the live and the recently removed workloads. */
  readonly heads: ReadonlyMap<string, LoggedHead>;
  /** Maps each workload whose newest body the renderer refused to the reason. */
  readonly refused: ReadonlyMap<string, string> = this.#refused;
  /** The workloads that the batches leave out, each with the last inputs that its head is known to match. */
  readonly waiting: ReadonlyMap<string, Inputs | undefined> = this.#waiting;
  #epoch = 0n;
  /** The heads of an epoch whose last record is outstanding. Until then, the former heads stay. */
  #opening: HeadEntry[][] | undefined;
  #inputs: Inputs | undefined;
  #lastBatch: Inputs | undefined;
  #reached: Inputs | undefined;
  #rendered: LogPosition | undefined;
  #lastSequence = 0;
  #unread = 0n;
  #suspicion: string | undefined;

  constructor(table: HeadTable = new HeadTable()) {
    this.#table = table;
    this.heads = table.heads;
  }

  /** The highest version of any forgotten workload. A workload without a head starts above it. */
  get floor(): number {
    return this.#table.floor;
  }

  /** 0 before the first record. */
  get epoch(): bigint {
    return this.#epoch;
  }

  /** True while the last part of a multi-part EpochBegin is outstanding. */
  get isEpochOpen(): boolean {
    return this.#opening !== undefined;
  }

  /** True while the last part of a batch is outstanding, so that the heads come from two renders. */
  get isBatchOpen(): boolean {
    return this.#lastBatch !== this.#inputs;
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
  get lastBatch(): Inputs | undefined {
    return this.#lastBatch;
  }

  /** The newest inputs that every workload has reached. Undefined if that is not known. */
  get reached(): Inputs | undefined {
    return this.#reached;
  }

  /** Returns the newest inputs that one workload has reached. Undefined if that is not known. */
  reachedBy(workload: string): Inputs | undefined {
    const isWaiting = this.#waiting.size > 0 && this.#waiting.has(workload);
    return isWaiting ? this.#waiting.get(workload) : this.#lastBatch;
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

  /** Returns the heads and the floor, as a checkpoint or the start of an epoch lists them with `inputs`. */
  headsToStore(): HeadEntry[] {
    const { isBatchOpen, floor } = this;
    const withState = ([workload, head]: HeadEntry): HeadEntry => {
      const refusal = this.#refused.get(workload);
      if (refusal !== undefined) return [workload, { ...head, refusal }];
      // Any head may be one that the open batch has yet to change.
      const isWaiting = this.#waiting.has(workload) || (isBatchOpen && head.digest !== "");
      return [workload, isWaiting ? { ...head, isWaiting } : head];
    };
    const entries: HeadEntry[] = this.#table.toEntries();
    for (const workload of [...this.#refused.keys(), ...this.#waiting.keys()])
      if (!this.heads.has(workload)) entries.push([workload, NO_HEAD]);
    if (floor > 0) entries.unshift([FLOOR_ID, { version: floor, digest: "" }]);
    return entries.map(withState);
  }

  /** Restores the state from a checkpoint. */
  *restore(snapshot: LogSnapshot): Task<void> {
    const { epoch, coveredSequence: sequence, timeUnixMs } = snapshot;
    this.#begin(epoch, undefined, sequence);
    this.#rendered = snapshot.rendered;
    this.#clearHeads();
    for (const entries of snapshot.parts) {
      this.#load(entries, { sequence, timeUnixMs });
      yield* yieldToMailbox();
    }
    this.#table.prune(timeUnixMs);
    this.#complete(snapshot.inputs);
  }

  /** Replaces the heads and their inputs, and stays in the same epoch. Returns the forgotten workloads. */
  adopt(entries: readonly HeadEntry[], inputs: Inputs | undefined, at: RecordPosition): string[] {
    this.#clearHeads();
    this.#load(entries, at);
    this.#complete(inputs);
    return this.#table.prune(at.timeUnixMs);
  }

  reset(): void {
    this.#begin(0n, undefined, 0);
    this.#clearHeads();
    this.#complete(undefined);
    this.#unread = 0n;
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
    const late = new Map<string, Inputs | undefined>();
    for (const step of batch.steps) {
      const fromDigest = toHex(step.fromDigest);
      const toDigest = toHex(step.toDigest);
      for (const { workload, fromVersion: from, toVersion: to } of step.advances) {
        const toVersion = Number(to);
        if (this.#waiting.has(workload)) late.set(workload, this.#waiting.get(workload));
        this.#table.set(workload, { version: toVersion, digest: toDigest }, timeUnixMs, sequence);
        this.#accept(workload);
        advances.push({ workload, fromVersion: Number(from), toVersion, fromDigest, toDigest });
      }
    }
    for (const { workload, version } of batch.tombstones) {
      this.#table.set(workload, { version: Number(version), digest: "" }, timeUnixMs, sequence);
      this.#accept(workload);
    }
    for (const { workload, reason } of batch.refused) {
      this.#waiting.delete(workload);
      this.#refused.set(workload, reason);
    }
    for (const workload of batch.accepted) this.#accept(workload);
    for (const workload of batch.waiting)
      this.#waiting.set(workload, this.#refused.delete(workload) ? undefined : this.#lastBatch);
    if (batch.more) this.#inputs = batch.inputs;
    else this.#complete(batch.inputs);
    this.#rendered = batch.rendered;
    this.#lastSequence = sequence;
    const named = [...batch.tombstones, ...batch.refused].map(({ workload }) => workload);
    const touched = [...named, ...batch.accepted, ...batch.waiting];
    const forgotten = this.#table.prune(timeUnixMs);
    const change = { advances, late, touched, forgotten, all: false };
    return batch.urgent.length > 0 ? { ...change, urgent: batch.urgent } : change;
  }

  #applyEpoch(begin: EpochBegin, position: RecordPosition): VersionChange | undefined {
    const isLater = position.sequence > this.#lastSequence;
    const earlier = begin.epoch === this.#epoch && isLater ? this.#opening : undefined;
    if (earlier === undefined && begin.epoch <= this.#epoch) return undefined;
    const parts = [...(earlier ?? []), decodeHeads(begin.heads)];
    this.#begin(begin.epoch, begin.more ? parts : undefined, position.sequence);
    const forgotten = begin.more ? [] : this.adopt(parts.flat(), begin.inputs, position);
    return { advances: [], late: new Map(), touched: [], forgotten, all: true };
  }

  #begin(epoch: bigint, opening: HeadEntry[][] | undefined, sequence: number): void {
    this.#epoch = epoch;
    this.#opening = opening;
    this.#lastSequence = sequence;
    this.#rendered = undefined;
    this.#suspicion = undefined;
  }

  #complete(inputs: Inputs | undefined): void {
    this.#inputs = inputs;
    this.#lastBatch = inputs;
    this.#reached = inputs;
    for (const since of this.#waiting.values())
      if (isBelow(since, this.#reached)) this.#reached = since;
  }

  #accept(workload: string): void {
    if (this.#refused.size > 0) this.#refused.delete(workload);
    if (this.#waiting.size > 0) this.#waiting.delete(workload);
  }

  #clearHeads(): void {
    this.#table.clear();
    this.#refused.clear();
    this.#waiting.clear();
  }

  #load(entries: readonly HeadEntry[], { sequence, timeUnixMs }: RecordPosition): void {
    for (const [workload, head] of entries) {
      if (workload === FLOOR_ID) this.#table.raiseFloor(head.version);
      else if (head.version > 0) this.#table.set(workload, head, timeUnixMs, sequence);
      if (head.refusal !== undefined) this.#refused.set(workload, head.refusal);
      if (head.isWaiting) this.#waiting.set(workload, undefined);
    }
  }
}

const NO_HEAD: StoredHead = { version: 0, digest: "" };
