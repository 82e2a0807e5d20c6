import type { StoredRecord } from "@ringwall/actor";
import type { ConfigCheckpoint, Inputs, LogPosition } from "@ringwall/wire";
import type { Names } from "../names.ts";
import {
  type CheckpointPart,
  decodeHeads,
  isCompleteCheckpoint,
  isSameCheckpoint,
  readCheckpointPart,
} from "./checkpoint-parts.ts";
import { readConfigCheckpoint } from "./config-checkpoint.ts";
import { exceedsTombstoneLimit } from "./stored-heads.ts";
import type { HeadState } from "./version-records.ts";

/** Checkpoints are written alternately to these two slots. */
const SLOTS = ["a", "b"] as const;
type Slot = (typeof SLOTS)[number];

/** A partition checkpoint that has all its parts and a valid digest. */
export interface CompleteCheckpoint {
  readonly slot: Slot;
  readonly epoch: bigint;
  readonly coveredSequence: number;
  readonly streamCreatedUnixNs: bigint;
  readonly registryCreatedUnixNs: bigint;
  readonly inputs: Inputs | undefined;
  /** Position of the last RENDERED batch that had been versioned at the checkpoint. */
  readonly rendered: LogPosition | undefined;
  /** The sequence in CHECKPOINTS and the time of the record that completed the checkpoint. */
  readonly sequence: number;
  readonly timeUnixMs: number;
  readonly partCount: number;
  /** True if it has more tombstones than a reader keeps, and so slows every start. */
  readonly isOversized: boolean;
}

/** The state of one partition in a checkpoint. */
export interface PartitionSnapshot
  extends Pick<
    CompleteCheckpoint,
    "epoch" | "coveredSequence" | "inputs" | "rendered" | "timeUnixMs"
  > {
  readonly heads: Iterable<readonly [string, HeadState]>;
}

type StoredPart = Pick<StoredRecord, "subject" | "sequence">;

interface SlotState {
  /** The parts of a checkpoint that is not complete yet, by index. */
  parts: Map<number, CheckpointPart>;
  /** The last record of each index that is not empty. */
  readonly stored: Map<number, StoredPart>;
  whole: CompleteCheckpoint | undefined;
  /** Parts of the complete checkpoint, kept until start-up has restored their heads. */
  heads: readonly Uint8Array[];
}

/** The state of CHECKPOINTS: the complete checkpoints, and the last sequence of each subject. */
export class Checkpoints {
  readonly #prefix: string;
  readonly #slots = new Map<string, SlotState>();
  readonly #configs = new Map<Slot, ConfigCheckpoint>();
  readonly #sequences = new Map<string, number>();
  readonly #completed: (partition: number) => void;
  #keepsHeads = true;

  /** `completed` is called whenever a partition's checkpoint becomes complete. */
  constructor(names: Names, completed: (partition: number) => void = () => undefined) {
    this.#completed = completed;
    this.#prefix = names.checkpoint("version", 0, "a", 0).slice(0, -"version.0.a.0".length);
  }

  /** Applies a record of the stream. Returns false if it is unreadable. */
  fold(record: StoredRecord): boolean {
    this.#sequences.set(record.subject, record.sequence);
    const [kind, partition, slot, index] = record.subject.slice(this.#prefix.length).split(".");
    if (slot !== "a" && slot !== "b") return false;
    if (kind === "config") {
      const checkpoint = readConfigCheckpoint(record.payload);
      if (checkpoint !== undefined) this.#configs.set(slot, checkpoint);
      return checkpoint !== undefined;
    }
    const part = readCheckpointPart(record.payload);
    if (kind !== "version" || part === undefined) return false;
    this.#addPart(Number(partition), slot, Number(index), part, record);
    return true;
  }

  /** Returns the last sequence of a CHECKPOINTS subject. It is the fence for the next write. */
  sequence(subject: string): number {
    return this.#sequences.get(subject) ?? 0;
  }

  /** Checkpoints of the configuration. */
  get configs(): ReadonlyMap<Slot, ConfigCheckpoint> {
    return this.#configs;
  }

  /** Returns a partition's complete checkpoints, newest first. */
  ofPartition(partition: number): readonly CompleteCheckpoint[] {
    const found = SLOTS.flatMap((slot) => this.#slots.get(slotKey(partition, slot))?.whole ?? []);
    return found.sort(
      (x, y) =>
        Number(y.epoch - x.epoch) ||
        y.coveredSequence - x.coveredSequence ||
        y.sequence - x.sequence,
    );
  }

  /** Returns the parts that longer checkpoints of a partition left behind when they were replaced. */
  leftoverParts(partition: number): StoredPart[] {
    return this.ofPartition(partition).flatMap(({ slot, partCount, sequence }) =>
      [...(this.#slots.get(slotKey(partition, slot))?.stored ?? [])]
        .filter(([index, part]) => index >= partCount && part.sequence < sequence)
        .map(([, part]) => part),
    );
  }

  /**
   * Returns a partition's newest complete checkpoint with its heads. Returns undefined if there is
   * none, or after `dropHeads`.
   */
  snapshot(partition: number): (CompleteCheckpoint & PartitionSnapshot) | undefined {
    const newest = this.ofPartition(partition)[0];
    if (newest === undefined || !this.#keepsHeads) return undefined;
    const parts = this.#slots.get(slotKey(partition, newest.slot))?.heads ?? [];
    return { ...newest, heads: decodeHeads(parts) };
  }

  /** Frees the heads after start-up, and stops retaining them. */
  dropHeads(): void {
    this.#keepsHeads = false;
    for (const place of this.#slots.values()) place.heads = [];
  }

  /**
   * Resets the state before the stream is re-read. Set `keepsHeads` if partitions will be restored.
   */
  clear(keepsHeads: boolean): void {
    this.#keepsHeads = keepsHeads;
    this.#slots.clear();
    this.#configs.clear();
    this.#sequences.clear();
  }

  #addPart(
    partition: number,
    slot: Slot,
    index: number,
    part: CheckpointPart,
    record: StoredRecord,
  ): void {
    const name = slotKey(partition, slot);
    const nothing: SlotState = { parts: new Map(), stored: new Map(), whole: undefined, heads: [] };
    const place = this.#slots.get(name) ?? nothing;
    this.#slots.set(name, place);
    if (part.count === 0) {
      place.stored.delete(index);
      return;
    }
    place.stored.set(index, { subject: record.subject, sequence: record.sequence });
    const [other] = place.parts.values();
    if (other !== undefined && !isSameCheckpoint(other, part)) place.parts = new Map();
    place.parts.set(index, part);
    if (place.parts.size < part.count) return;
    const parts = [...place.parts].sort(([a], [b]) => a - b).map(([, one]) => one);
    place.parts = new Map();
    if (isCompleteCheckpoint(parts)) {
      const tombstones = parts.reduce((sum, each) => sum + each.tombstones, 0);
      place.whole = toCompleteCheckpoint(slot, part, record, tombstones);
      place.heads = this.#keepsHeads ? parts.map(({ bytes }) => bytes) : [];
      this.#completed(partition);
    }
  }
}

function slotKey(partition: number, slot: Slot): string {
  return `${partition}.${slot}`;
}

function toCompleteCheckpoint(
  slot: Slot,
  part: CheckpointPart,
  { sequence, timeUnixMs }: StoredRecord,
  tombstones: number,
): CompleteCheckpoint {
  return {
    slot,
    epoch: part.epoch,
    coveredSequence: Number(part.coveredSequence),
    streamCreatedUnixNs: part.streamCreatedUnixNs,
    registryCreatedUnixNs: part.registryCreatedUnixNs,
    inputs: part.inputs,
    rendered: part.rendered,
    sequence,
    timeUnixMs,
    partCount: part.count,
    isOversized: exceedsTombstoneLimit(tombstones),
  };
}
