import { create } from "@bufbuild/protobuf";
import {
  childTrace,
  EffectFailed,
  pause,
  type StoredRecord,
  type Task,
  waitForSignal,
} from "@ringwall/actor";
import { Operations } from "@ringwall/bus";
import {
  type Advances,
  BatchAssembler,
  buildBatchRecords,
  buildEpochRecords,
  type CompleteBatch,
  encodeVersionRecord,
  isBelow,
  readBatch,
} from "@ringwall/streams";
import {
  type Inputs,
  type LogPosition,
  LogPositionSchema,
  toHex,
  type VersionRecord,
} from "@ringwall/wire";
import type { KeeperLogs } from "../context.ts";
import { highestOf } from "../highest.ts";
import { advancesOf } from "./advance.ts";
import { FencedAppender } from "./fenced-appender.ts";
import type { KeeperLog } from "./keeper-log.ts";
import {
  type CoveredPosition,
  catchUpVersions,
  epochReason,
  findCheckpointMismatch,
  isFirstEpoch,
  renderedStart,
  VERSION_SIGNAL,
} from "./open-log.ts";
import { RenderedQueue } from "./rendered-queue.ts";
import { replyToClaims, VersionConflicts } from "./version-conflicts.ts";

/** Mean delay before reopening the log after a failure. */
const REOPEN_MS = 500;

/** Mean delay before reopening the log after a lost fence. */
const FENCE_LOST_MS = 20;

/** Minimum interval between epochs triggered by agents' claims. */
const CONFLICT_EPOCH_MS = 60_000;

/** Cap on the backoff between full batch requests, as a multiple of `wantFullMs`. */
const MAX_BACKOFF_FACTOR = 16;

const SIGNAL = "writer";

/**
 * The single writer of VERSIONS, while this instance has that job.
 *
 * Between `start` and `stop`, one task alternates between two states:
 * - It opens the log: it catches up with it, checks it against the newest checkpoint,
 *   begins an epoch if the log needs one, and finds its position in RENDERED.
 * - It serves: it assembles the records of `#queue` into render batches (`#parts`), and turns each
 *   accepted batch into new versions. Between records it settles `#conflicts`, the claims for
 *   agents whose versions contradict the log.
 *
 * The task opens the log again if it loses the fence or its place in RENDERED, if a read or
 * append fails, or if the log becomes suspect.
 *
 * A batch is ignored if it is unreadable, has older inputs than the log, or cites a commit that
 * CONFIG lacks. A delta means nothing without the batches before it, so the owner then sets
 * `#needsFull`, as it does if records were removed from RENDERED before it read them. It ignores all
 * deltas, and asks the renderers for a full batch with a backoff, until it accepts one. A new epoch
 * starts with a full batch too.
 *
 * One append is in flight at a time, through `#end`. Two instances may both believe that they are
 * the writer, so correctness depends only on the fence. A new epoch is higher than the log's and
 * the checkpoint's, and claims can cause at most one in `CONFLICT_EPOCH_MS`.
 */
export class LogWriter {
  readonly #context: KeeperLogs;
  readonly #log: KeeperLog;
  readonly #stored: () => void;
  readonly #queue: RenderedQueue;
  readonly #conflicts = new VersionConflicts();
  /** Receives claims for agents whose versions contradict the log. */
  readonly #claims: Operations;
  readonly #end: FencedAppender;
  #task: number | undefined;
  #parts = new BatchAssembler();
  #renderedCreated = 0n;
  /** The sequence that the next record of RENDERED has, unless records are missing. */
  #nextRendered = 0;
  #needsFull = false;
  #nextRequestMs = 0;
  #requestBackoffMs = 0;
  #conflictEpochAtMs = Number.NEGATIVE_INFINITY;
  /** The checkpoint most recently verified against the log. */
  #checked: CoveredPosition | undefined;

  /** `stored` is called after each record that it appends. */
  constructor(context: KeeperLogs, stored: () => void) {
    this.#context = context;
    this.#log = context.versions;
    this.#stored = stored;
    const { names, tasks, outbox } = context;
    this.#queue = new RenderedQueue(context, () => this.wake());
    this.#end = new FencedAppender(context, (reason) => this.#log.markSuspect(reason));
    const unreadable = () => outbox.count("ringwall_claims_malformed_total");
    this.#claims = new Operations({ names, context: tasks, unreadable });
    // The reply is sent once the conflict is resolved.
    this.#claims.addDirect("version.claim.settle", (request, reply) => {
      this.#conflicts.add(request, reply);
      this.wake();
    });
  }

  /** True between `start` and `stop`. */
  get isRunning(): boolean {
    return this.#task !== undefined;
  }

  /** Starts writing. Idempotent. */
  start(): void {
    if (this.#task === undefined) {
      this.#claims.open();
      this.#task = this.#context.tasks.start(this.#run());
    }
  }

  /** Stops writing. An append in flight succeeds or fails by its fence. */
  stop(): void {
    if (this.#task !== undefined) {
      this.#context.tasks.drop(this.#task);
      this.#task = undefined;
      this.#claims.close();
      this.#queue.close();
      this.#conflicts.refuse("unavailable", "another version-keeper is taking over");
    }
  }

  /** Call after a NATS reconnect, because the store may have been replaced. */
  reconnected(): void {
    this.#end.requireVerification();
  }

  /** Wakes the task after something about the log has changed. */
  wake(): void {
    this.#context.tasks.signal(SIGNAL);
  }

  *#run(): Task<void> {
    for (;;) {
      try {
        yield* this.#open();
        yield* this.#serve();
      } catch (error) {
        if (!(error instanceof EffectFailed)) throw error;
        const reason = error.code === "fence-lost" ? "fence-lost" : "effect-failed";
        this.#context.outbox.count("ringwall_keeper_reopens_total", { reason });
        const level = error.code === "fence-lost" ? "debug" : "warn";
        this.#context.outbox.log(level, error.message);
        this.#queue.close();
        // Jitter prevents a livelock between two instances that both believe they are the writer.
        const waitMs = error.code === "fence-lost" ? FENCE_LOST_MS : REOPEN_MS;
        yield* pause(waitMs * (0.5 + this.#context.moment().random()));
      }
    }
  }

  *#open(): Task<void> {
    const context = this.#context;
    this.#end.skipVerification();
    const end = yield* catchUpVersions(context, this.#log);
    this.#end.setTail(end);
    yield* this.#checkCheckpoint();
    const reason = epochReason(this.#log, end);
    if (reason !== undefined) {
      const covered = this.#newest()?.epoch ?? 0n;
      yield* this.#beginEpoch(reason, highestOf([end.epoch, covered]));
    }
    yield* this.#readRendered();
  }

  /** Resumes reading RENDERED at the position recorded in the log. */
  *#readRendered(): Task<void> {
    const start = yield* renderedStart(this.#context, this.#log);
    this.#renderedCreated = start.createdUnixNs;
    this.#nextRendered = start.from;
    this.#parts = new BatchAssembler();
    this.#setNeedsFull(start.needsFull);
    this.#queue.open(start.from);
  }

  /**
   * Returns the newest complete checkpoint. Its object identity is stable until it is superseded.
   */
  #newest(): CoveredPosition | undefined {
    return this.#context.checkpoints.complete()[0];
  }

  /** Marks the log as suspect if its newest checkpoint was taken from a different log. */
  *#checkCheckpoint(): Task<void> {
    const checkpoint = this.#newest();
    const reason = yield* findCheckpointMismatch(this.#context, this.#log, () => this.#newest());
    this.#checked = checkpoint;
    if (reason !== undefined) this.#log.markSuspect(reason);
  }

  *#serve(): Task<void> {
    const { moment } = this.#context;
    while (!this.#queue.isLost && this.#log.suspicion === undefined) {
      if (this.#newest() !== this.#checked) {
        yield* this.#checkCheckpoint();
        continue;
      }
      if (this.#conflicts.hasPending) yield* this.#resolveConflicts();
      const record = this.#queue.next();
      if (record !== undefined) {
        yield* this.#handleBatchPart(record);
        continue;
      }
      const nowMs = moment().monotonicMs;
      if (this.#needsFull && nowMs >= this.#nextRequestMs) this.#requestFullBatch(nowMs);
      const sleepMs = this.#needsFull ? Math.max(1, this.#nextRequestMs - nowMs) : undefined;
      yield* waitForSignal(SIGNAL, sleepMs);
    }
  }

  *#handleBatchPart(record: StoredRecord): Task<void> {
    if (record.sequence !== this.#nextRendered) this.#loseTrack();
    this.#nextRendered = record.sequence + 1;
    const part = readBatch(record);
    if (part === undefined) {
      this.#context.outbox.count("ringwall_keeper_batches_ignored_total", { reason: "malformed" });
      this.#loseTrack();
      return;
    }
    const batch = this.#parts.add(part, record.sequence, record.headers.traceparent);
    if (batch === undefined) return;
    const reason = yield* this.#whyIgnored(batch);
    if (reason !== undefined) {
      this.#context.outbox.count("ringwall_keeper_batches_ignored_total", { reason });
      this.#setNeedsFull(true);
      return;
    }
    this.#setNeedsFull(false);
    // Start the span when the batch was stored, so that the trace has no gap between spans.
    const { wallMs } = this.#context.moment();
    yield* this.#accept(batch, Math.min(record.timeUnixMs, wallMs));
  }

  /** Call when a record of RENDERED is missing or unreadable. */
  #loseTrack(): void {
    this.#parts = new BatchAssembler();
    this.#setNeedsFull(true);
  }

  *#whyIgnored(batch: CompleteBatch): Task<string | undefined> {
    const last = this.#log.inputs;
    if (last !== undefined && isBelow(batch.inputs, last)) return "below";
    if (this.#needsFull && !batch.full) return "not-full";
    return (yield* this.#context.config.hasCommit(batch.inputs)) ? undefined : "unknown-commit";
  }

  *#accept(batch: CompleteBatch, sinceUnixMs: number): Task<void> {
    const { moment } = this.#context;
    const advances = yield* advancesOf(batch, this.#log);
    const { strangers } = advances;
    if (strangers > 0) {
      const message = "a batch of rendered policies lists invalid workloads";
      this.#context.outbox.log("error", message, { strangers });
    }
    const trace = batch.trace === undefined ? undefined : childTrace(batch.trace, moment().random);
    const rendered = create(LogPositionSchema, {
      streamCreatedUnixNs: this.#renderedCreated,
      sequence: BigInt(batch.sequence),
    });
    yield* this.#record(advances, batch.inputs, rendered, trace);
    const { length } = advances.advances;
    this.#context.outbox.count("ringwall_versions_advanced_total", {}, length);
    if (trace !== undefined && batch.trace !== undefined) {
      const work = { trace, parent: batch.trace, sinceUnixMs };
      this.#context.tasks.span("version", work, {
        "ringwall.commit": toHex(batch.inputs.commitId),
        "ringwall.advances": length,
      });
    }
  }

  /** Appends the version changes of a batch and makes `rendered` the last consumed position. */
  *#record(
    advances: Omit<Advances, "strangers">,
    inputs: Inputs,
    rendered: LogPosition | undefined,
    trace?: string,
  ): Task<void> {
    const { epoch, rendered: before } = this.#log;
    const timeUnixMs = this.#context.moment().wallMs;
    const records = buildBatchRecords({ epoch, inputs, before, rendered, timeUnixMs }, advances);
    for (const record of records) yield* this.#store(record, trace);
  }

  *#store(record: VersionRecord, trace?: string): Task<void> {
    const headers = { "Rw-Type": "VersionRecord" };
    const payload = encodeVersionRecord(record);
    const sequence = yield* this.#end.store({ payload, headers, trace });
    const timeUnixMs = this.#context.moment().wallMs;
    this.#log.fold(record.record, { sequence, timeUnixMs });
    this.#context.tasks.signal(VERSION_SIGNAL);
    this.#stored();
  }

  /**
   * Begins an epoch that exceeds both the current one and `above`, and is at least the current Unix
   * time in milliseconds. The next batch must be a full one.
   */
  *#beginEpoch(reason: string, above: bigint): Task<void> {
    const { wallMs } = this.#context.moment();
    const now = BigInt(Math.trunc(wallMs));
    const former = [...(this.#context.reader.former?.logs.values() ?? [])];
    const earlier = [this.#log.epoch, above, ...former.map(({ epoch }) => epoch)];
    const epoch = highestOf([now, highestOf(earlier) + 1n]);
    const mayBeFirst = former.length > 0 || (this.#log.epoch === 0n && above === 0n);
    const isSetup = mayBeFirst && isFirstEpoch(this.#context);
    const heads = this.#log.headsToStore();
    for (const record of buildEpochRecords(epoch, reason, heads, this.#log.inputs)) {
      yield* this.#store(record);
    }
    // The alert RingwallEpochBegun reads this counter as a sign of lost data.
    if (!isSetup) this.#context.outbox.count("ringwall_epochs_begun_total");
    const fields = { epoch: String(epoch), reason };
    this.#context.outbox.log(
      isSetup ? "debug" : "warn",
      "starting a new epoch of the policy version log",
      fields,
    );
  }

  *#resolveConflicts(): Task<void> {
    const context = this.#context;
    const { wallMs, monotonicMs } = context.moment();
    const mayBegin = monotonicMs - this.#conflictEpochAtMs >= CONFLICT_EPOCH_MS;
    const settled = this.#conflicts.evaluate(this.#log, wallMs, mayBegin);
    if (settled.above !== undefined) {
      this.#conflictEpochAtMs = monotonicMs;
      yield* this.#beginEpoch(
        "an agent has a later epoch or a far higher version than the policy version log",
        settled.above,
      );
      yield* this.#readRendered();
    }
    const { inputs, rendered } = this.#log;
    if (settled.moves.length > 0 && inputs !== undefined) {
      // An advance clears a refusal in the log.
      const refused = settled.moves.flatMap(({ workload }) => {
        const reason = this.#log.refused.get(workload);
        return reason === undefined ? [] : [{ workload, reason }];
      });
      const advances = {
        advances: settled.moves,
        refused,
        tombstones: [],
        waiting: [],
        accepted: [],
      };
      yield* this.#record(advances, inputs, rendered);
      for (const { workload, fromVersion, toVersion } of settled.moves) {
        context.outbox.count("ringwall_claims_overruled_total");
        const fields = { workload, fromVersion, toVersion };
        context.outbox.log(
          "error",
          "an agent's policy version conflicts with the stored one; giving the current policy a higher version",
          fields,
        );
      }
    }
    replyToClaims(this.#log, settled);
  }

  #setNeedsFull(needed: boolean): void {
    if (needed && !this.#needsFull) {
      this.#nextRequestMs = 0;
      this.#requestBackoffMs = this.#context.options.wantFullMs;
    }
    this.#needsFull = needed;
  }

  #requestFullBatch(nowMs: number): void {
    const { names, options, outbox, moment } = this.#context;
    const subject = names.internal("batch.want");
    outbox.add({ kind: "publish", subject, payload: new Uint8Array() });
    this.#nextRequestMs = nowMs + this.#requestBackoffMs * (0.5 + moment().random());
    this.#requestBackoffMs = Math.min(
      this.#requestBackoffMs * 2,
      options.wantFullMs * MAX_BACKOFF_FACTOR,
    );
  }
}
