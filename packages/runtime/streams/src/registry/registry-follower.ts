import {
  attempt,
  EffectFailed,
  type FollowCallbacks,
  pause,
  readAt,
  type StepClock,
  type StoredRecord,
  streamState,
  type Task,
  waitForSignal,
} from "@ringwall/actor";
import type { Takeover } from "@ringwall/wire";
import type { LogContext } from "../context.ts";
import { purgeHeaders } from "../headers.ts";
import { parseRegistryKey, type RegistryKey } from "./registry-key.ts";
import { isRemoval, MARKER_TTL_MS } from "./registry-values.ts";
import { SnapshotReader } from "./snapshot-reader.ts";
import { TakeoverHistory } from "./takeover-history.ts";

/** How often a follower without gaps confirms that it is at the end of the stream. */
const CONFIRM_INTERVAL_MS = MARKER_TTL_MS / 12;
const RETRY_MS = 300;
/** Waiting for the end of the stream fails after this long without a record. */
const IDLE_TIMEOUT_MS = 30_000;

/** One service's view of REGISTRY. */
export interface RegistryProjection {
  /** If true, records may arrive without their payloads. */
  readonly headersOnly?: true;
  /**
   * Applies a key's new record. `key` is undefined for a cluster's policies and for unknown keys. A
   * removal whose marker has expired arrives as a marker with sequence 0.
   */
  readonly apply: (record: StoredRecord, key: RegistryKey | undefined) => void;
  /** Called when a full read is complete: the first, and each later one. */
  readonly caughtUp?: () => void;
  /** Called when `isConsistent` becomes true. */
  readonly consistent?: () => void;
  /** REGISTRY was recreated or rolled back. Discard everything; a new first read follows. */
  readonly lost: (detail: string) => void;
}

/** The progress of one reader, which starts with the last record of every key. */
class Read {
  /**
   * - `loading`: records that existed at the start are still arriving.
   * - `loaded`: they have arrived, except for those that were replaced meanwhile.
   * - `following`: the projection has every key.
   */
  phase: "loading" | "loaded" | "following" = "loading";
  position = 0;
  /** When the record at `position` was stored, in Unix milliseconds; 0 if it was not read. */
  timeUnixMs = 0;
  /** The last sequence that was skipped; 0 once all gaps are closed. */
  gapEnd = 0;
  /** The lowest position that a task waits for. */
  awaited = Number.POSITIVE_INFINITY;
  /** The server's error while it denies the reader. */
  refusal: string | undefined;
  /** During a re-read, the keys found so far. They are applied together at its end. */
  found: Map<string, StoredRecord | "unchanged"> | undefined;
}

/**
 * Follows REGISTRY for a projection. The stream keeps one record per key, so a reader that falls
 * behind sees gaps in the sequence. A skipped record was either replaced, and the gap closes at the
 * end of the stream, or it was a removal marker that has expired. Only if the latter is possible does
 * the follower read all keys again. See ADR 14.
 */
export class RegistryFollower {
  /** The OWNER records that were applied. Without payloads, only their revisions are known. */
  readonly takeovers: TakeoverHistory;
  readonly #context: Pick<LogContext, "names" | "tasks">;
  readonly #projection: RegistryProjection;
  readonly #gapSignal: string;
  readonly #progressSignal: string;
  /** The sequence of each value that the projection has, by subject. */
  readonly #sequences = new Map<string, number>();
  /** Ends the readers. The former one stays open during a re-read, to detect a rollback. */
  readonly #stops: (() => void)[] = [];
  #read = new Read();
  /** The read that the projection reflects. It differs from `#read` during a re-read. */
  #applied = this.#read;
  /** Every removal from before this time has been read, or is covered by the read in progress. */
  #confirmedAt: Omit<StepClock, "random"> = { wallMs: 0, monotonicMs: 0 };
  #createdUnixNs: bigint | undefined;
  #lastConsistentRevision = 0;

  constructor(context: Pick<LogContext, "names" | "tasks">, projection: RegistryProjection) {
    this.#context = context;
    this.#projection = projection;
    this.takeovers = new TakeoverHistory(context.names);
    this.#gapSignal = context.tasks.newSignal();
    this.#progressSignal = context.tasks.newSignal();
  }

  /** The REGISTRY sequence that the projection has reached. */
  get revision(): number {
    return this.#applied.position;
  }

  /** When the record at `revision` was stored, in Unix milliseconds; 0 if it was not read. */
  get timeUnixMs(): number {
    return Math.trunc(this.#applied.timeUnixMs);
  }

  /** The last takeover at or before `revision`. Undefined if a gap may hide a later one. */
  get takeover(): Takeover | undefined {
    return this.isConsistent ? this.takeovers.latest : undefined;
  }

  /** A revision up to which the projection has missed nothing. */
  get consistentRevision(): number {
    return this.isConsistent ? this.revision : this.#lastConsistentRevision;
  }

  /** False during a full read, while the projection is incomplete or may have removed workloads. */
  get isCaughtUp(): boolean {
    return this.#read.phase === "following";
  }

  /** True if the projection is exactly what REGISTRY held at `revision`. */
  get isConsistent(): boolean {
    return this.isCaughtUp && this.#read.gapEnd === 0;
  }

  /** Starts following. The follower ends with `tasks.dropAll()`. */
  start(): void {
    this.#open(this.#read, "snapshot");
    this.#context.tasks.start(this.#keepConfirming());
  }

  /** Waits until the projection has reached the stream's current end. Throws EffectFailed. */
  *catchUp(): Task<void> {
    for (;;) if ((yield* this.#confirm(this.#read)) && this.isCaughtUp) return;
  }

  /** Discards the projection and starts over, because REGISTRY was recreated or rolled back. */
  restart(detail: string): void {
    const { tasks } = this.#context;
    for (const stop of this.#stops.splice(0)) stop();
    const read = new Read();
    this.#read = this.#applied = read;
    this.#sequences.clear();
    this.takeovers.clear();
    this.#lastConsistentRevision = 0;
    this.#createdUnixNs = undefined;
    tasks.out.log("warn", "REGISTRY was recreated or rolled back; re-reading it", { detail });
    tasks.start(pause(RETRY_MS), () => read === this.#read && this.#open(read));
    // Call this last, because the projection may drop all tasks.
    this.#projection.lost(detail);
  }

  /** Only the first read starts from the snapshot. A later one checks what was read. */
  #open(read: Read, source: "snapshot" | "stream" = "stream"): void {
    const { names, tasks } = this.#context;
    const { headersOnly } = this.#projection;
    const keys = { filters: [names.registryAll], ...(headersOnly && { headersOnly }) };
    const what = { stream: "REGISTRY", from: "last-per-subject", ...keys } as const;
    this.#confirmedAt = tasks.moment();
    const callbacks: FollowCallbacks = {
      record: (record) => {
        if (!this.#skipTo(read, record.sequence - 1)) return;
        read.position = record.sequence;
        read.timeUnixMs = record.timeUnixMs;
        const isKnown = read.found && this.#sequences.get(record.subject) === record.sequence;
        if (read.found === undefined) this.#apply(record);
        else read.found.set(record.subject, isKnown ? "unchanged" : record);
        this.#notify(read);
      },
      caughtUp: (sequence) => {
        if (!this.#skipTo(read, sequence)) return;
        read.phase = "loaded";
        if (read.gapEnd === 0) this.#settle(read);
        this.#notify(read);
      },
      lost: (detail) => this.restart(detail),
      refused: (detail) => {
        read.refusal = detail;
      },
    };
    const reader = source === "snapshot" && new SnapshotReader(this.#context, what, callbacks);
    this.#stops.push(reader ? () => reader.end() : tasks.follow(what, callbacks));
  }

  /** Notes that no more records up to `sequence` will arrive. Returns false if the read is over. */
  #skipTo(read: Read, sequence: number): boolean {
    if (read !== this.#read) return false;
    read.refusal = undefined;
    if (sequence <= read.position) return true;
    this.#lastConsistentRevision = this.consistentRevision;
    const [then, now] = [this.#confirmedAt, this.#context.tasks.moment()];
    // The monotonic clock stops while a machine is suspended, and the wall clock can be set back.
    const elapsedMs = Math.max(now.monotonicMs - then.monotonicMs, now.wallMs - then.wallMs);
    if (elapsedMs > MARKER_TTL_MS / 2) this.#reread();
    if (read !== this.#read) return false;
    read.position = read.gapEnd = sequence;
    read.timeUnixMs = 0;
    return true;
  }

  #reread(): void {
    this.#context.tasks.out.log("info", "removals may have been missed; re-reading REGISTRY");
    this.#read = new Read();
    this.#read.found = new Map();
    this.#open(this.#read);
  }

  #apply(record: StoredRecord): void {
    const key = parseRegistryKey(this.#context.names, record.subject);
    if (isRemoval(record)) this.#sequences.delete(record.subject);
    else if (key?.kind !== "snapshot") this.#sequences.set(record.subject, record.sequence);
    if (key?.kind === "owner") this.takeovers.add(record);
    this.#projection.apply(record, key);
  }

  #notify(read: Read): void {
    if (read.phase === "loading") return;
    if (read.position >= read.awaited) {
      read.awaited = Number.POSITIVE_INFINITY;
      this.#context.tasks.signal(this.#progressSignal);
    }
    if (read.gapEnd > 0) this.#context.tasks.signal(this.#gapSignal);
  }

  /** Retries without a limit, because a replica can lag, or the stream lack a leader, for any time. */
  *#keepConfirming(): Task<never> {
    for (;;) {
      yield* waitForSignal(this.#gapSignal, CONFIRM_INTERVAL_MS);
      do {
        while ((yield* attempt(this.catchUp())) instanceof EffectFailed) yield* pause(RETRY_MS);
      } while (!this.isConsistent);
    }
  }

  /**
   * Reads to the end that the stream's leader reports, which closes the gaps seen before the call.
   * Returns false if that must be tried again. Throws EffectFailed.
   */
  *#confirm(read: Read): Task<boolean> {
    const askedAt = this.#context.tasks.moment();
    const { position, gapEnd } = read;
    const { createdUnixNs, lastSequence, size } = yield* streamState("REGISTRY");
    if (read !== this.#read) return false;
    this.#createdUnixNs ??= createdUnixNs;
    if (createdUnixNs !== this.#createdUnixNs) this.restart("the stream was recreated");
    else if (lastSequence < position) this.restart(`it ends at ${lastSequence}, not ${position}`);
    if (!(yield* this.#reach(read, lastSequence))) return false;
    this.#confirmedAt = askedAt;
    if (gapEnd === 0 || gapEnd !== read.gapEnd) return true;
    // Too few records reveal markers that went early, as they do when the bucket is compacted.
    const isComparable = size !== undefined && !read.found && read.position === lastSequence;
    if (isComparable && size.messages < this.#sequences.size) this.#reread();
    if (read === this.#read) this.#settle(read);
    return true;
  }

  /** Waits for the record at `end`. Returns false if it is gone or the read is over. */
  *#reach(read: Read, end: number): Task<boolean> {
    const isBehind = () => read === this.#read && (read.phase === "loading" || read.position < end);
    for (let idleMs = 0; isBehind();) {
      const { position, refusal } = read;
      if (refusal !== undefined) throw new EffectFailed("follow", "denied", refusal);
      if (idleMs >= IDLE_TIMEOUT_MS) {
        throw new EffectFailed("follow", "timeout", "REGISTRY sent no records");
      }
      read.awaited = Math.min(read.awaited, end);
      yield* waitForSignal(this.#progressSignal, RETRY_MS);
      idleMs = read.position === position ? idleMs + RETRY_MS : 0;
      const isStalled = idleMs > 0 && read.phase !== "loading" && isBehind();
      if (isStalled && (yield* readAt("REGISTRY", end)) === undefined) {
        // If no later record has replaced the last one, it was a marker.
        if ((yield* streamState("REGISTRY")).lastSequence === end && isBehind()) this.#reread();
        return false;
      }
    }
    return read === this.#read;
  }

  /** Call when a read has no open gap. Only then is a key that it has not found really gone. */
  #settle(read: Read): void {
    if (read.found !== undefined) this.#applyDifference(read, read.found);
    if (read !== this.#read) return;
    const wasCaughtUp = this.isCaughtUp;
    read.phase = "following";
    read.gapEnd = 0;
    if (!wasCaughtUp) this.#projection.caughtUp?.();
    this.#projection.consistent?.();
  }

  #applyDifference(read: Read, found: NonNullable<Read["found"]>): void {
    const { revision } = this;
    const records = [...found.values()].filter((record) => record !== "unchanged");
    const isValue = (record: StoredRecord) =>
      !isRemoval(record) &&
      parseRegistryKey(this.#context.names, record.subject)?.kind !== "snapshot";
    const isRewritten = records.some((record) => record.sequence <= revision && isValue(record));
    if (isRewritten || read.position < revision) {
      this.restart(`its records up to ${revision} differ from those read earlier`);
      return;
    }
    for (const stop of this.#stops.splice(0, this.#stops.length - 1)) stop();
    // The time of a missed removal is unknown, so it gets that of the last record before the re-read.
    const { timeUnixMs } = this.#applied;
    const marker = { sequence: 0, timeUnixMs, payload: new Uint8Array(), headers: purgeHeaders() };
    for (const subject of this.#sequences.keys()) {
      if (!found.has(subject)) this.#apply({ ...marker, subject });
    }
    const changed = records.filter(({ sequence }) => sequence > revision);
    for (const record of changed.sort((a, b) => a.sequence - b.sequence)) this.#apply(record);
    read.found = undefined;
    this.#applied = read;
  }
}
