import type { StoredRecord } from "@ringwall/actor";
import type { ConfigCheckpoint, Inputs, LogPosition } from "@ringwall/wire";
import { LOG, type Names } from "../names.ts";
import {
  type CheckpointPart,
  decodeParts,
  isCompleteCheckpoint,
  isSameCheckpoint,
  readCheckpointPart,
} from "./checkpoint-parts.ts";
import { readConfigCheckpoint } from "./config-checkpoint.ts";
import type { HeadEntry } from "./version-records.ts";

/** Checkpoints are written alternately to these two slots. */
const SLOTS = ["a", "b"] as const;
type Slot = (typeof SLOTS)[number];

/** A checkpoint of VERSIONS that has all its parts and a valid digest. */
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
}

/** The state of a log in a checkpoint. */
export interface LogSnapshot
  extends Pick<
    CompleteCheckpoint,
    "epoch" | "coveredSequence" | "inputs" | "rendered" | "timeUnixMs"
  > {
  /** The heads, in pieces that are decoded one by one. */
  readonly parts: Iterable<readonly HeadEntry[]>;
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

/**
 * The state of CHECKPOINTS: the complete checkpoints, and the last sequence of each subject. A
 * parameter `log` names the one log, or a former partition by its number.
 */
export class Checkpoints {
  readonly #prefix: string;
  readonly #logs = new Map<string, Record<Slot, SlotState>>();
  readonly #configs = new Map<Slot, ConfigCheckpoint>();
  readonly #sequences = new Map<string, number>();
  readonly #completed: () => void;
  #keepsHeads = true;

  /** `completed` is called whenever a checkpoint of VERSIONS becomes complete. */
  constructor(names: Names, completed: () => void = () => undefined) {
    this.#completed = completed;
    this.#prefix = `${names.prefix}.checkpoint.`;
  }

  /** Applies a record of the stream. Returns false if it is unreadable. */
  fold(record: StoredRecord): boolean {
    this.#sequences.set(record.subject, record.sequence);
    const [kind, log = "", slot, index] = record.subject.slice(this.#prefix.length).split(".");
    if (slot !== "a" && slot !== "b") return false;
    if (kind === "config") {
      const checkpoint = readConfigCheckpoint(record.payload);
      if (checkpoint !== undefined) this.#configs.set(slot, checkpoint);
      return checkpoint !== undefined;
    }
    const part = readCheckpointPart(record.payload);
    if (kind !== "version" || part === undefined) return false;
    this.#addPart(log, slot, Number(index), part, record);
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

  /** The former partitions that have records here. */
  get partitions(): string[] {
    return [...this.#logs.keys()].filter((log) => log !== LOG);
  }

  /** Returns the complete checkpoints, newest first. */
  complete(log: string = LOG): readonly CompleteCheckpoint[] {
    const found = SLOTS.flatMap((slot) => this.#logs.get(log)?.[slot].whole ?? []);
    return found.sort(
      (x, y) =>
        Number(y.epoch - x.epoch) ||
        y.coveredSequence - x.coveredSequence ||
        y.sequence - x.sequence,
    );
  }

  /** Returns the parts that no reader needs: the ends of longer checkpoints, and those of partitions. */
  leftoverParts(): StoredPart[] {
    const complete = this.complete();
    const ends = complete.flatMap(({ slot, partCount, sequence }) =>
      [...(this.#logs.get(LOG)?.[slot].stored ?? [])]
        .filter(([index, part]) => index >= partCount && part.sequence < sequence)
        .map(([, part]) => part),
    );
    const former = (complete.length === 0 ? [] : this.partitions).flatMap((log) =>
      SLOTS.flatMap((slot) => [...(this.#logs.get(log)?.[slot].stored.values() ?? [])]),
    );
    return [...ends, ...former];
  }

  /**
   * Returns the newest complete checkpoint with its heads. Returns undefined if there is none, or
   * after `dropHeads`.
   */
  snapshot(log: string = LOG): (CompleteCheckpoint & LogSnapshot) | undefined {
    const [newest] = this.complete(log);
    if (newest === undefined || !this.#keepsHeads) return undefined;
    return { ...newest, parts: decodeParts(this.#logs.get(log)?.[newest.slot].heads ?? []) };
  }

  /** Frees the heads after start-up, and stops retaining them. */
  dropHeads(): void {
    this.#keepsHeads = false;
    for (const slots of this.#logs.values()) for (const slot of SLOTS) slots[slot].heads = [];
  }

  /** Resets the state before the stream is re-read. Set `keepsHeads` if a log will be restored. */
  clear(keepsHeads: boolean): void {
    this.#keepsHeads = keepsHeads;
    this.#logs.clear();
    this.#configs.clear();
    this.#sequences.clear();
  }

  #addPart(
    log: string,
    slot: Slot,
    index: number,
    part: CheckpointPart,
    record: StoredRecord,
  ): void {
    const slots = this.#logs.get(log) ?? { a: emptySlot(), b: emptySlot() };
    this.#logs.set(log, slots);
    const place = slots[slot];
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
      place.whole = toCompleteCheckpoint(slot, part, record);
      place.heads = this.#keepsHeads ? parts.map(({ bytes }) => bytes) : [];
      this.#completed();
    }
  }
}

function emptySlot(): SlotState {
  return { parts: new Map(), stored: new Map(), whole: undefined, heads: [] };
}

function toCompleteCheckpoint(
  slot: Slot,
  part: CheckpointPart,
  { sequence, timeUnixMs }: StoredRecord,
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
  };
}
