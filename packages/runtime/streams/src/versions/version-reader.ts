import {
  attempt,
  EffectFailed,
  pause,
  type StoredRecord,
  type StreamState,
  streamState,
  type Task,
  waitForSignal,
} from "@ringwall/actor";
import type { VersionRecord } from "@ringwall/wire";
import type { LogContext } from "../context.ts";
import { readVersionRecord } from "../records.ts";
import type { Checkpoints } from "./checkpoints.ts";
import { FormerPartitions } from "./former-partitions.ts";
import { restoreLog } from "./restore-log.ts";
import type { VersionChange, VersionLog } from "./version-log.ts";

/** Delay before re-reading a lost stream or retrying a failed request. */
const RETRY_DELAY_MS = 500;

const TRIMMED = "records were trimmed before this instance had read them";

/** Dependencies and options of a `VersionReader`. */
interface VersionReaderDeps {
  readonly context: LogContext;
  readonly versions: VersionLog;
  readonly checkpoints: Checkpoints;
  /** Start after the checkpoints, or at the first record if the caller also needs the history. */
  readonly from: "checkpoints" | "all";
  readonly on: VersionEvents;
}

/** What a readable record of VERSIONS says, and what that has changed. */
export interface ReadVersionRecord {
  readonly content: VersionRecord["record"];
  /** Undefined if the record was ignored. */
  readonly change: VersionChange | undefined;
}

/** Callbacks of a `VersionReader`. */
interface VersionEvents {
  /** Called for each VERSIONS record. `read` is undefined if the record is unreadable. */
  readonly version: (record: StoredRecord, read: ReadVersionRecord | undefined) => void;
  /** Called for each part of a checkpoint. */
  readonly checkpoint?: (isReadable: boolean) => void;
  /** Called once both streams have been read up to where they ended at the start. */
  readonly caughtUp: () => void;
  /**
   * Called when VERSIONS was recreated or rolled back, or `isTrimmed` of records that were not read
   * yet. Discard what was read; it is read again.
   */
  readonly lost: (detail: string, isTrimmed: boolean) => void;
  /** Called when CHECKPOINTS was recreated or rolled back after the log was restored. */
  readonly checkpointsLost?: (detail: string) => void;
}

/** Reads CHECKPOINTS, restores the log from the newest one, reads VERSIONS, and keeps following both. */
export class VersionReader {
  readonly #deps: VersionReaderDeps;
  readonly #signal: string;
  #checkpoints: "reading" | "read" | "used" = "reading";
  #isCaughtUp = false;
  #lost: string | undefined;
  #streamAtStart: StreamState | undefined;
  #former: FormerPartitions | undefined;
  #endCheckpoints: () => void = () => undefined;
  #endVersions: () => void = () => undefined;
  #task: number | undefined;

  constructor(deps: VersionReaderDeps) {
    this.#deps = deps;
    this.#signal = deps.context.tasks.newSignal();
  }

  /** True once both streams have been read up to where they ended at the start. */
  get isCaughtUp(): boolean {
    return this.#isCaughtUp;
  }

  /** The state of VERSIONS when the reader last began to read it. */
  get streamAtStart(): StreamState | undefined {
    return this.#streamAtStart;
  }

  /** The partitions of a store from before 0.9.0, as long as the one log has not begun. */
  get former(): FormerPartitions | undefined {
    const { epoch, isEpochOpen, unreadEpoch } = this.#deps.versions;
    // Once the log has had a batch, their heads are outdated, even if its start is lost.
    if ((epoch > 0n && !isEpochOpen) || unreadEpoch > 0n) this.#former = undefined;
    return this.#former;
  }

  start(): void {
    this.#task = this.#deps.context.tasks.start(this.#run());
  }

  /** Stops reading for good. */
  stop(): void {
    this.#lost ??= "the reader was stopped";
    if (this.#task !== undefined) this.#deps.context.tasks.drop(this.#task);
    this.#endCheckpoints();
    this.#endVersions();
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
    this.#streamAtStart = before;
    yield* this.#restore(before);
    const from = isWhole ? "all" : firstUncovered(versions, before);
    let isRead = false;
    let { lastSequence } = before;
    this.#endVersions = context.tasks.follow(
      { stream: "VERSIONS", from },
      {
        record: (record) => {
          // New records have consecutive sequences. Only the checkpoints know what a gap held.
          if (record.sequence > lastSequence + 1) return this.reload(TRIMMED);
          lastSequence = Math.max(lastSequence, record.sequence);
          on.version(record, this.#fold(record));
        },
        caughtUp: () => {
          isRead = true;
          context.tasks.signal(this.#signal);
        },
        lost: (detail) => this.reload(detail),
      },
    );
    yield* this.#until(() => isRead);
    if (this.#lost === undefined) {
      this.#adoptFormer();
      this.#isCaughtUp = true;
      on.caughtUp();
      const after = yield* this.#state();
      if (wasReplaced(after, before))
        this.reload("the stream was replaced while it was being read");
    }
    yield* this.#until(() => false);
    this.#endVersions();
  }

  /** Waits until `holds` returns true or the stream is lost. */
  *#until(holds: () => boolean): Task<void> {
    while (this.#lost === undefined && !holds()) yield* waitForSignal(this.#signal);
  }

  *#restore(stream: StreamState): Task<void> {
    const { versions, checkpoints } = this.#deps;
    const newest = checkpoints.snapshot();
    if (newest !== undefined) yield* restoreLog(versions, newest, stream);
    this.#former = versions.epoch === 0n ? new FormerPartitions() : undefined;
    if (this.#former !== undefined) yield* this.#former.restore(checkpoints, stream);
    checkpoints.dropHeads();
    this.#checkpoints = "used";
  }

  #fold(record: StoredRecord): ReadVersionRecord | undefined {
    const { context, versions } = this.#deps;
    const content = readVersionRecord(record);
    if (content === undefined) return undefined;
    // Reading `former` also frees the partitions once the log has begun.
    const { former } = this;
    if (record.subject === context.names.versions)
      return { content, change: versions.fold(content, record) };
    former?.fold(content, record);
    return { content, change: undefined };
  }

  #adoptFormer(): void {
    const { former } = this;
    if (former === undefined || former.logs.size === 0) return;
    const { inputs, timeUnixMs } = former;
    this.#deps.versions.adopt(former.heads(), inputs, { sequence: 0, timeUnixMs });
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
function firstUncovered(log: VersionLog, { lastSequence }: StreamState): number | "all" {
  return log.suspicion !== undefined || log.lastSequence === 0 || lastSequence === 0
    ? "all"
    : Math.min(log.lastSequence + 1, lastSequence);
}

function wasReplaced(now: StreamState, before: StreamState): boolean {
  return now.createdUnixNs !== before.createdUnixNs || now.lastSequence < before.lastSequence;
}
