import {
  attempt,
  EffectFailed,
  readLast,
  type StoredRecord,
  scan,
  type Task,
} from "@ringwall/actor";
import {
  append,
  HEADER,
  parseRegistryKey,
  type RegistryFollower,
  readSnapshot,
  SNAPSHOT_TTL_MS,
  SnapshotEncoder,
  splitObject,
} from "@ringwall/streams";
import type { RegistrarContext } from "../context.ts";

/** A smaller fleet is read in well under a second without a snapshot. */
const MIN_WORKLOADS = 1_000;

/** A snapshot is outdated after one change for this many workloads, or at half its life. */
const WORKLOADS_PER_CHANGE = 5;

/** The least time between two snapshots of a busy stream, and after a failure: five minutes. */
const PAUSE_MS = SNAPSHOT_TTL_MS / 144;

const TTL = { [HEADER.ttl]: `${SNAPSHOT_TTL_MS / 1000}s` };

interface SnapshotWriterHost {
  readonly context: RegistrarContext;
  readonly follower: Pick<RegistryFollower, "revision" | "takeover">;
  readonly fleetSize: () => number;
}

/**
 * Keeps a recent snapshot in REGISTRY. It copies the stream, and not this instance's memory or the
 * previous snapshot, so that no error is carried over. See ADR 59.
 */
export class SnapshotWriter {
  readonly #host: SnapshotWriterHost;
  #task: number | undefined;
  /** The revision at the last `stop`. A write that preceded the next takeover could hide a rollback. */
  #stoppedAt = 0;
  /** The stored snapshot, with the time of its start. Undefined until it has been read. */
  #stored: { readonly sequence: number; readonly unixMs: number } | undefined;
  #lastRevision = 0;
  #pausedUntilMs = 0;
  #hasFailed = false;

  constructor(host: SnapshotWriterHost) {
    this.#host = host;
  }

  /** Call when this instance becomes or stops being the writer, or the store may have been replaced. */
  stop(): void {
    const { context, follower } = this.#host;
    if (this.#task !== undefined) context.tasks.drop(this.#task);
    this.#task = this.#stored = undefined;
    this.#stoppedAt = follower.revision;
    this.#pausedUntilMs = context.moment().monotonicMs + PAUSE_MS;
    this.#hasFailed = false;
  }

  /** Call every few seconds while this instance is the writer. */
  review(): void {
    const { context, follower, fleetSize } = this.#host;
    const isQuiet = follower.revision === this.#lastRevision;
    this.#lastRevision = follower.revision;
    const isPaused = context.moment().monotonicMs < this.#pausedUntilMs;
    if (this.#task !== undefined || (isPaused && (this.#hasFailed || !isQuiet))) return;
    if (fleetSize() < (context.options.snapshotWorkloads ?? MIN_WORKLOADS)) return;
    if ((follower.takeover?.revision ?? 0n) <= this.#stoppedAt || !this.#mayBeDue()) return;
    this.#task = context.tasks.start(this.#run());
  }

  #mayBeDue(): boolean {
    const { context, follower, fleetSize } = this.#host;
    if (this.#stored === undefined) return true;
    const changes = follower.revision - this.#stored.sequence;
    const ageMs = context.moment().wallMs - this.#stored.unixMs;
    return changes * WORKLOADS_PER_CHANGE >= fleetSize() || ageMs >= SNAPSHOT_TTL_MS / 2;
  }

  *#run(): Task<void> {
    const { outbox, moment } = this.#host.context;
    const failure = yield* attempt(this.#renew());
    this.#task = undefined;
    this.#pausedUntilMs = moment().monotonicMs + PAUSE_MS;
    this.#hasFailed = failure instanceof EffectFailed;
    if (!(failure instanceof EffectFailed)) return;
    this.#stored = undefined;
    outbox.log("warn", `the snapshot of REGISTRY was not written: ${failure.message}`);
  }

  *#renew(): Task<void> {
    const { names, tasks, moment, outbox } = this.#host.context;
    const last = yield* readLast("REGISTRY", names.snapshotAll);
    const found = this.#stored === undefined ? yield* readSnapshot(names) : undefined;
    if (found !== undefined) {
      this.#stored = { sequence: last?.sequence ?? 0, unixMs: found.start.timeUnixMs };
      if (!this.#mayBeDue()) return;
    }
    const unixMs = moment().wallMs;
    const write = this.#host.context.nextWrite();
    let sequence = yield* this.#store("START", new Uint8Array(), last?.sequence ?? 0, { write });
    const encoder = new SnapshotEncoder(names);
    const read: { start?: StoredRecord } = {};
    yield* scan(tasks, { stream: "REGISTRY", from: "all" }, (record) => {
      if (record.sequence >= sequence) read.start = record;
      else if (parseRegistryKey(names, record.subject)?.kind !== "snapshot") encoder.add(record);
      return read.start !== undefined;
    });
    if (read.start?.headers[HEADER.write] !== write) {
      throw new EffectFailed("append", "fence-lost", "its start record is gone");
    }
    const parts = splitObject(encoder.finish(read.start));
    for (const [index, part] of parts.entries())
      sequence = yield* this.#store(index, part, sequence, { count: parts.length });
    this.#stored = { sequence, unixMs };
    outbox.count("ringwall_registry_snapshots_total");
  }

  #store(
    key: number | "START",
    payload: Uint8Array,
    after: number,
    { write = this.#host.context.nextWrite(), count }: { write?: string; count?: number },
  ): Task<number> {
    const { names } = this.#host.context;
    const fence = { sequence: after, filter: names.snapshotAll, write };
    const headers = { ...TTL, ...(count !== undefined && { [HEADER.count]: String(count) }) };
    const subject = names.snapshot(key);
    return append({ stream: "REGISTRY", subject, payload, headers, fence, once: true });
  }
}
