import {
  attempt,
  EffectFailed,
  type FollowCallbacks,
  type FollowOptions,
  type StoredRecord,
  type StreamState,
  streamState,
  type Task,
  waitForSignal,
  yieldToMailbox,
} from "@ringwall/actor";
import type { LogContext } from "../context.ts";
import { isRemoval } from "./registry-values.ts";
import { decodeChunk, readSnapshot, SNAPSHOT_TTL_MS, type Snapshot, startId } from "./snapshot.ts";

/** A marker of up to this age at the start record outlives that record. */
const LASTING_MARKER_MS = 0.9 * SNAPSHOT_TTL_MS;

const RECORDS_PER_STEP = 512;

type Context = Pick<LogContext, "names" | "tasks">;

/**
 * Delivers what a reader of the last record of each key would, but takes the older records from the
 * snapshot. It delivers nothing of a snapshot before it has checked all of it against the stream, and
 * reads the whole stream if there is any doubt.
 */
export class SnapshotReader {
  readonly #context: Context;
  readonly #what: FollowOptions;
  readonly #follower: FollowCallbacks;
  #endReader: (() => void) | undefined;
  #isEnded = false;
  /** The records from the start record on, until those of the snapshot have been delivered. */
  #tail: StoredRecord[] | undefined = [];
  /** How many of them preceded `caughtUp`, and its sequence. */
  #tailEnd: { readonly count: number; readonly sequence: number } | undefined;
  /** Why the reader of the tail has ended. */
  #lost: string | undefined;

  /** `what` is the read that the snapshot replaces. */
  constructor(context: Context, what: FollowOptions, follower: FollowCallbacks) {
    this.#context = context;
    this.#what = what;
    this.#follower = follower;
    context.tasks.start(this.#run());
  }

  /** No callback runs after this. */
  end(): void {
    this.#isEnded = true;
    this.#endReader?.();
  }

  *#run(): Task<void> {
    const { tasks } = this.#context;
    const snapshot = yield* attempt(this.#readChecked());
    if (this.#isEnded) return;
    if (snapshot === undefined || snapshot instanceof EffectFailed) {
      this.#endReader?.();
      this.#tail = undefined;
      this.#endReader = tasks.follow(this.#what, this.#follower);
      return;
    }
    const fields = { sequence: snapshot.start.sequence, later: this.#tailEnd?.count ?? 0 };
    tasks.out.log("info", "reading REGISTRY from its snapshot", fields);
    yield* this.#deliver(snapshot);
  }

  *#readChecked(): Task<Snapshot | undefined> {
    const { names, tasks } = this.#context;
    const snapshot = yield* readSnapshot(names);
    // After a long stop, a server needs a moment to delete what has expired.
    if (!snapshot || tasks.moment().wallMs > snapshot.start.timeUnixMs + SNAPSHOT_TTL_MS) return;
    const state = yield* streamState("REGISTRY");
    if (this.#isEnded) return undefined;
    yield* this.#readTail(snapshot.start.sequence);
    const [first] = this.#tail ?? [];
    if (first === undefined || startId(first) !== startId(snapshot.start)) return undefined;
    const isWhole = yield* this.#isAllStored(snapshot, state);
    return isWhole && this.#lost === undefined ? snapshot : undefined;
  }

  /** Waits until the reader has caught up or failed. */
  *#readTail(from: number): Task<void> {
    const { tasks } = this.#context;
    const signal = tasks.newSignal();
    const lost = (detail: string) => {
      this.#lost = detail;
      tasks.signal(signal);
    };
    this.#endReader = tasks.follow(
      { ...this.#what, from },
      {
        record: (record) => (this.#tail ? this.#tail.push(record) : this.#follower.record(record)),
        caughtUp: (sequence) => {
          this.#tailEnd = { count: this.#tail?.length ?? 0, sequence };
          tasks.signal(signal);
        },
        lost: (detail) => (this.#tail ? lost(detail) : this.#follower.lost?.(detail)),
        refused: (detail) => this.#follower.refused?.(detail),
      },
    );
    while (!this.#tailEnd && this.#lost === undefined && !this.#isEnded)
      yield* waitForSignal(signal);
  }

  /**
   * True if the stream had a record for each key that must have one. Too few reveal that someone has
   * purged a marker or a value, which the snapshot would bring back.
   */
  *#isAllStored({ start, chunks }: Snapshot, { lastSequence, size }: StreamState): Task<boolean> {
    const tail = this.#tail?.filter(({ sequence }) => sequence <= lastSequence) ?? [];
    const later = new Set(tail.map(({ subject }) => subject));
    const lasts = (record: StoredRecord) =>
      !isRemoval(record) || record.timeUnixMs > start.timeUnixMs - LASTING_MARKER_MS;
    let keys = later.size;
    for (const chunk of chunks) {
      try {
        for (const record of decodeChunk(this.#context.names, chunk))
          if (lasts(record) && !later.has(record.subject)) keys += 1;
      } catch {
        return false;
      }
      yield* yieldToMailbox();
    }
    return keys <= (size?.messages ?? 0);
  }

  *#deliver({ chunks }: Snapshot): Task<void> {
    const tail = this.#tail ?? [];
    const { count = 0, sequence = 0 } = this.#tailEnd ?? {};
    const initial = tail.splice(0, count);
    const replaced = new Set(initial.map(({ subject }) => subject));
    for (const chunk of chunks) {
      const records = decodeChunk(this.#context.names, chunk);
      yield* this.#deliverAll(records.filter(({ subject }) => !replaced.has(subject)));
    }
    yield* this.#deliverAll(initial);
    if (!this.#isEnded) this.#follower.caughtUp?.(sequence);
    while (tail.length > 0) yield* this.#deliverAll(tail.splice(0));
    this.#tail = undefined;
    if (this.#lost !== undefined && !this.#isEnded) this.#follower.lost?.(this.#lost);
  }

  *#deliverAll(records: readonly StoredRecord[]): Task<void> {
    for (const [index, record] of records.entries()) {
      if (index % RECORDS_PER_STEP === 0) yield* yieldToMailbox();
      if (this.#isEnded) return;
      this.#follower.record(record);
    }
  }
}
