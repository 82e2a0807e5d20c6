import {
  attempt,
  EffectFailed,
  pause,
  type StoredRecord,
  type StreamState,
  streamState,
  type Task,
  waitForSignal,
  yieldToMailbox,
} from "@ringwall/actor";
import type { LogContext } from "../context.ts";
import type { Checkpoints } from "./checkpoints.ts";
import type { PartitionLog } from "./partition-log.ts";
import type { AppliedVersionRecord, VersionLog } from "./version-log.ts";

/** Delay before re-reading a lost stream or retrying a failed request. */
const RETRY_DELAY_MS = 500;

const TRIMMED = "records were trimmed before this instance had read them";

/** Dependencies and options of a `VersionReader`. */
interface VersionReaderDeps<Log extends PartitionLog> {
  readonly context: LogContext;
  readonly versions: VersionLog<Log>;
  readonly checkpoints: Checkpoints;
  /** Start after the checkpoints, or at the first record if the caller also needs the history. */
  readonly from: "checkpoints" | "all";
  readonly on: VersionEvents<Log>;
}

/** Callbacks of a `VersionReader`. */
export interface VersionEvents<Log extends PartitionLog> {
  /** Called for each VERSIONS record. `taken` is undefined if the record is unreadable. */
  readonly version: (record: StoredRecord, taken: AppliedVersionRecord<Log> | undefined) => void;
  /** Called for each part of a checkpoint. */
  readonly checkpoint?: (isReadable: boolean) => void;
  /** Called once both streams have been read up to where they ended at the start. */
  readonly caughtUp: () => void;
  /**
   * Called when VERSIONS was recreated or rolled back, or `isTrimmed` of records that were not read
   * yet. Discard what was read; it is read again.
   */
  readonly lost: (detail: string, isTrimmed: boolean) => void;
  /** Called when CHECKPOINTS was recreated or rolled back after the partitions were restored. */
  readonly checkpointsLost?: (detail: string) => void;
}

/**
 * Reads CHECKPOINTS, then VERSIONS, and keeps following both. Each partition starts from its newest
 * complete checkpoint. If that checkpoint is from a different incarnation of VERSIONS, or covers
 * more than the stream has, the partition is marked as suspect until a higher epoch starts.
 */
export class VersionReader<Log extends PartitionLog> {
  readonly #deps: VersionReaderDeps<Log>;
  readonly #signal: string;
  #checkpoints: "reading" | "read" | "used" = "reading";
  #isCaughtUp = false;
  #lost: string | undefined;
  #endCheckpoints: () => void = () => undefined;

  constructor(deps: VersionReaderDeps<Log>) {
    this.#deps = deps;
    this.#signal = deps.context.tasks.newSignal();
  }

  /** True once both streams have been read up to where they ended at the start. */
  get isCaughtUp(): boolean {
    return this.#isCaughtUp;
  }

  start(): void {
    this.#deps.context.tasks.start(this.#run());
  }

  /** Invalidates what was read and re-reads both streams, VERSIONS from its beginning. */
  reload(detail: string): void {
    this.#lost ??= detail;
    this.#deps.context.tasks.signal(this.#signal);
  }

  *#run(): Task<never> {
    const { from, on } = this.#deps;
    yield* this.#read(from === "all");
    for (;;) {
      this.#isCaughtUp = false;
      on.lost(this.#lost ?? "", this.#lost === TRIMMED);
      yield* pause(RETRY_DELAY_MS);
      // Re-read from the start: the new stream may already have grown past the old position.
      yield* this.#read(true);
    }
  }

  /** Follows both streams until VERSIONS is recreated or rolled back. */
  *#read(isWhole: boolean): Task<void> {
    const { context, versions, on } = this.#deps;
    this.#lost = undefined;
    this.#checkpoints = "reading";
    this.#followCheckpoints();
    yield* this.#until(() => this.#checkpoints === "read");
    const before = yield* this.#state();
    if (this.#lost !== undefined) return;
    versions.streamAtStart = before;
    yield* this.#restore(before);
    const from = isWhole ? "all" : firstUncovered(versions.partitions, before);
    let { lastSequence } = before;
    const end = context.tasks.follow(
      { stream: "VERSIONS", from },
      {
        record: (record) => {
          // New records have consecutive sequences. Only the checkpoints know what a gap held.
          if (record.sequence > lastSequence + 1) return this.reload(TRIMMED);
          lastSequence = Math.max(lastSequence, record.sequence);
          on.version(record, versions.fold(record));
        },
        caughtUp: () => {
          this.#isCaughtUp = true;
          context.tasks.signal(this.#signal);
          on.caughtUp();
        },
        lost: (detail) => this.reload(detail),
      },
    );
    yield* this.#until(() => this.#isCaughtUp);
    if (this.#lost === undefined) {
      const after = yield* this.#state();
      if (wasReplaced(after, before))
        this.reload("the stream was replaced while it was being read");
    }
    yield* this.#until(() => false);
    end();
  }

  /** Waits until `holds` returns true or the stream is lost. */
  *#until(holds: () => boolean): Task<void> {
    while (this.#lost === undefined && !holds()) yield* waitForSignal(this.#signal);
  }

  /** Restores each partition from its newest checkpoint. */
  *#restore({ createdUnixNs, lastSequence }: StreamState): Task<void> {
    const { versions, checkpoints } = this.#deps;
    for (const [partition, log] of versions.partitions.entries()) {
      const newest = checkpoints.snapshot(partition);
      // Within an epoch, the state in memory is ahead of the checkpoint. Only a higher epoch wins.
      if (newest === undefined || newest.epoch <= log.epoch) continue;
      log.restore(newest);
      if (newest.streamCreatedUnixNs !== createdUnixNs) {
        log.markSuspect("VERSIONS was recreated after the checkpoint");
      } else if (newest.coveredSequence > lastSequence) {
        const covered = newest.coveredSequence;
        log.markSuspect(`VERSIONS ends at ${lastSequence}, the checkpoint covers ${covered}`);
      }
      yield* yieldToMailbox();
    }
    checkpoints.dropHeads();
    this.#checkpoints = "used";
  }

  *#state(): Task<StreamState> {
    for (;;) {
      const state = yield* attempt(streamState("VERSIONS"));
      if (!(state instanceof EffectFailed)) return state;
      yield* pause(RETRY_DELAY_MS);
    }
  }

  #followCheckpoints(): void {
    const { context, checkpoints, on } = this.#deps;
    this.#endCheckpoints();
    checkpoints.clear(this.#checkpoints === "reading");
    this.#endCheckpoints = context.tasks.follow(
      { stream: "CHECKPOINTS", from: "last-per-subject" },
      {
        record: (record) => {
          const isReadable = checkpoints.fold(record);
          on.checkpoint?.(isReadable);
        },
        caughtUp: () => {
          if (this.#checkpoints === "reading") {
            this.#checkpoints = "read";
            context.tasks.signal(this.#signal);
          }
        },
        lost: (detail) => this.#checkpointsLost(detail),
      },
    );
  }

  #checkpointsLost(detail: string): void {
    if (this.#checkpoints === "used") {
      this.#deps.on.checkpointsLost?.(detail);
    } else {
      this.reload(`CHECKPOINTS was lost while it was read: ${detail}`);
    }
    if (this.#lost === undefined) this.#deps.context.tasks.start(this.#refollowCheckpoints());
  }

  *#refollowCheckpoints(): Task<void> {
    yield* pause(RETRY_DELAY_MS);
    // Otherwise `#read` follows CHECKPOINTS again as part of re-reading VERSIONS.
    if (this.#lost === undefined && this.#checkpoints === "used") this.#followCheckpoints();
  }
}

/** Returns the first sequence that the checkpoints do not cover, or "all" to read everything. */
function firstUncovered(
  partitions: readonly PartitionLog[],
  { lastSequence }: StreamState,
): number | "all" {
  const isSuspect = partitions.some(({ suspicion }) => suspicion !== undefined);
  const covered = Math.min(...partitions.map((log) => log.lastSequence));
  return isSuspect || covered === 0 || lastSequence === 0
    ? "all"
    : Math.min(covered + 1, lastSequence);
}

function wasReplaced(now: StreamState, before: StreamState): boolean {
  return now.createdUnixNs !== before.createdUnixNs || now.lastSequence < before.lastSequence;
}
