import { ask, type StreamState, scan, streamState, type Task } from "@ringwall/actor";
import type { CompleteCheckpoint } from "@ringwall/streams";
import type { KeeperLogs } from "../../context.ts";
import type { KeeperPartition } from "../keeper-partition.ts";

/** Fraction of the size limit to trim down to, so that the next trim is not due immediately. */
const TRIM_TARGET = 0.75;

/** Fraction of the age limit by which a record may outlive it, because each search opens a consumer. */
const AGE_TOLERANCE = 0.01;

/** The result of a search for the first record within the age limit. */
interface AgeSearch {
  readonly sequence: number;
  readonly wallMs: number;
  /** The stream's state when the result was last used. */
  readonly stream: StreamState;
}

/**
 * Trims VERSIONS and RENDERED. VERSIONS loses records that are too old or exceed the size limit,
 * but only below the older of a partition's two checkpoints. RENDERED is trimmed at most up to the
 * last consumed batch, where a restart resumes. The last message of a subject always stays, because
 * it is the fence. After a write fails on a full store, everything trimmable is removed: storing
 * the next policy matters more than history.
 */
export class LogTrimmer {
  readonly #context: KeeperLogs;
  /** The sequence below which each subject was last trimmed. */
  readonly #trimmed = new Map<string, number>();
  #needsRoom = false;
  /** VERSIONS sequence below which records exceed the size limit, or 0 if the stream fits. */
  #sizeCut = 0;
  /** VERSIONS sequence below which records exceed the age limit, or 0 if none do. */
  #ageCut = 0;
  #search: AgeSearch | undefined;

  constructor(context: KeeperLogs) {
    this.#context = context;
  }

  /** True if the logs exceed their size limit. Newer checkpoints then allow more trimming. */
  get isOverLimit(): boolean {
    return this.#sizeCut > 0;
  }

  /** Call when a write failed because the store is full. The next pass trims as much as it can. */
  makeRoom(): void {
    this.#needsRoom = true;
  }

  /** Computes the size and age cut-offs for the following `trim` calls, and prunes the history index. */
  *measure(): Task<void> {
    const { options, versions } = this.#context;
    const state = yield* streamState("VERSIONS");
    this.#sizeCut = this.#needsRoom
      ? Number.POSITIVE_INFINITY
      : sizeCut(state, options.versionsBytes);
    this.#needsRoom = false;
    const first = yield* this.#firstYoung(state);
    this.#ageCut = first > state.firstSequence ? first : 0;
    for (const [partition, log] of versions.partitions.entries()) {
      // Another instance may have trimmed already, and an idle partition holds back the stream's start.
      const cut = this.#versionsCut(this.#olderCheckpoint(partition, log));
      log.history.forgetRemovedBefore(Math.max(state.firstSequence, cut));
    }
  }

  /** Returns the sequence of the first record that was within the age limit at the last search. */
  *#firstYoung(stream: StreamState): Task<number> {
    const { options, tasks, moment } = this.#context;
    const { wallMs } = moment();
    const last = this.#search;
    this.#search = undefined;
    if (
      last?.stream.createdUnixNs === stream.createdUnixNs &&
      last.stream.lastSequence <= stream.lastSequence &&
      Math.abs(wallMs - last.wallMs) < options.trimAfterMs * AGE_TOLERANCE
    ) {
      this.#search = { ...last, stream };
    } else {
      const from = { sinceUnixMs: wallMs - options.trimAfterMs };
      const young = { stream: "VERSIONS", from, headersOnly: true } as const;
      this.#search = { sequence: yield* scan(tasks, young, () => true), wallMs, stream };
    }
    return this.#search.sequence;
  }

  /** Removes the records that a partition does not need. */
  *trim(partition: number, log: KeeperPartition): Task<void> {
    const { names } = this.#context;
    const older = this.#olderCheckpoint(partition, log);
    const taken = this.isOverLimit ? log.rendered : older?.rendered;
    if (taken !== undefined && taken.streamCreatedUnixNs === log.rendered?.streamCreatedUnixNs) {
      yield* this.#trimBelow("RENDERED", names.rendered(partition), Number(taken.sequence));
    }
    yield* this.#trimBelow("VERSIONS", names.version(partition), this.#versionsCut(older));
  }

  #olderCheckpoint(partition: number, log: KeeperPartition): CompleteCheckpoint | undefined {
    const whole = this.#context.checkpoints.ofPartition(partition);
    return whole.some(({ epoch }) => epoch !== log.epoch) ? undefined : whole[1];
  }

  /** Returns the VERSIONS sequence below which a partition is trimmed, or 0. */
  #versionsCut(older: CompleteCheckpoint | undefined): number {
    return Math.min(older?.coveredSequence ?? 0, Math.max(this.#ageCut, this.#sizeCut));
  }

  *#trimBelow(stream: "VERSIONS" | "RENDERED", subject: string, below: number): Task<void> {
    if (below > (this.#trimmed.get(subject) ?? 0)) {
      yield* ask((tag) => ({ kind: "trim", tag, stream, subject, below }));
      this.#trimmed.set(subject, below);
      this.#context.outbox.count("ringwall_log_trims_total");
    }
  }
}

/**
 * Estimates the sequence below which to trim a stream that exceeds `limitBytes`. Returns 0 if the
 * stream fits.
 */
export function sizeCut({ lastSequence, size }: StreamState, limitBytes: number): number {
  if (size === undefined || size.bytes <= limitBytes) return 0;
  // Keeping the last `kept` sequences keeps at most that many messages, even if trimming left gaps.
  const kept = Math.floor((size.messages * limitBytes * TRIM_TARGET) / size.bytes);
  return Math.max(0, lastSequence - kept);
}
