import { ask, type StreamState, scan, streamState, type Task } from "@ringwall/actor";
import type { CompleteCheckpoint } from "@ringwall/streams";
import type { KeeperLogs } from "../../context.ts";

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
 * but only below the older of the two checkpoints. RENDERED is trimmed up to that checkpoint or,
 * if either stream exceeds the size limit, up to the last consumed batch, where a restart resumes.
 * The last message of a stream always stays, because it is the fence. After a write fails on a full
 * store, everything trimmable is removed: storing the next policy matters more than history.
 */
export class LogTrimmer {
  readonly #context: KeeperLogs;
  /** The sequence below which each stream was last trimmed. */
  readonly #trimmed = new Map<string, number>();
  #needsRoom = false;
  /** VERSIONS sequence below which records exceed the size limit, or 0 if the stream fits. */
  #sizeCut = 0;
  /** VERSIONS sequence below which records exceed the age limit, or 0 if none do. */
  #ageCut = 0;
  #search: AgeSearch | undefined;
  /** The last consumed batch when RENDERED's size was last found to be within the limit. */
  #fittingBatch: bigint | undefined;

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

  /** Computes the size and age cut-offs for the next `trim`, and prunes the history index. */
  *measure(): Task<void> {
    const { options, versions } = this.#context;
    const state = yield* streamState("VERSIONS");
    this.#sizeCut = this.#needsRoom
      ? Number.POSITIVE_INFINITY
      : sizeCut(state, options.versionsBytes);
    this.#needsRoom = false;
    const first = yield* this.#firstYoung(state);
    this.#ageCut = first > state.firstSequence ? first : 0;
    versions.history.forgetRemovedBefore(Math.max(state.firstSequence, this.#versionsCut()));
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

  /** Removes the records that are no longer needed. */
  *trim(): Task<void> {
    const { names, versions } = this.#context;
    const { rendered } = versions;
    const isLarge = this.isOverLimit || (yield* this.#isRenderedLarge(rendered?.sequence));
    const taken = isLarge ? rendered : this.#olderCheckpoint()?.rendered;
    if (taken !== undefined && taken.streamCreatedUnixNs === rendered?.streamCreatedUnixNs) {
      // After a rollback of RENDERED, a checkpoint can be ahead of the last consumed batch.
      const below = Math.min(Number(taken.sequence), Number(rendered.sequence));
      yield* this.#trimBelow("RENDERED", names.renderedAll, below);
    }
    yield* this.#trimBelow("VERSIONS", names.versionsAll, this.#versionsCut());
  }

  /** A full batch can be large in RENDERED and add almost nothing to VERSIONS. */
  *#isRenderedLarge(consumed: bigint | undefined): Task<boolean> {
    if (consumed === this.#fittingBatch) return false;
    const state = yield* streamState("RENDERED");
    const isLarge = sizeCut(state, this.#context.options.versionsBytes) > 0;
    if (!isLarge) this.#fittingBatch = consumed;
    return isLarge;
  }

  #olderCheckpoint(): CompleteCheckpoint | undefined {
    const { checkpoints, versions } = this.#context;
    const whole = checkpoints.complete();
    return whole.some(({ epoch }) => epoch !== versions.epoch) ? undefined : whole[1];
  }

  /** Returns the sequence below which VERSIONS is trimmed, or 0. */
  #versionsCut(): number {
    const covered = this.#olderCheckpoint()?.coveredSequence ?? 0;
    return Math.min(covered, Math.max(this.#ageCut, this.#sizeCut));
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
