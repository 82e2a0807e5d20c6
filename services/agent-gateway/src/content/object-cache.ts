import { attempt, pause, type StoredRecord, type Task, TaskQueue } from "@ringwall/actor";
import { backoffMs } from "@ringwall/basics";
import { GenerationalCache, partCount, readObject, requestContent } from "@ringwall/streams";
import type { GatewayContext } from "../context.ts";

/** Size limit of the object cache, in bytes. */
const CACHE_BYTES = 64 * 1024 * 1024;

/** Maximum number of concurrent reads. */
const READS = 256;

/** Base delay of the exponential backoff for re-reading a missing object. */
const RETRY_MS = 200;
const RETRY_CAP_MS = 5000;

/**
 * Window in which requests for missing objects are batched. Each request makes its receiver scan
 * everything that it holds.
 */
const BATCH_WINDOW_MS = 50;

/** Maximum number of multi-part objects that are buffered while their parts arrive. */
const PARTIAL_LIMIT = 64;

/** A read that is retried until the object is found. */
interface Read {
  /** Number of failed attempts. */
  misses: number;
  /** True while the next attempt waits in a queue. */
  isQueued: boolean;
}

/** Callbacks for the outcomes of object reads. */
interface ObjectEvents {
  /** Called when an object has been loaded. */
  readonly arrived: (digest: string) => void;
  /** Called each time a read of an object fails. */
  readonly missed: (digest: string) => void;
}

/**
 * A cache of CONTENT objects by digest, filled with newly written records and by reads on demand. A
 * missing object is requested from other services and re-read until it is found.
 */
export class ObjectCache {
  readonly #context: GatewayContext;
  readonly #events: ObjectEvents;
  readonly #pattern: RegExp;
  readonly #cache = new GenerationalCache<Uint8Array>(CACHE_BYTES, (bytes) => bytes.length + 200);
  readonly #reads = new Map<string, Read>();
  readonly #queue: TaskQueue;
  readonly #urgentQueue: TaskQueue;
  readonly #partial = new Map<string, Uint8Array[]>();
  /** Digests to request in the next `content.want` batch. */
  #wanted: string[] = [];

  constructor(context: GatewayContext, events: ObjectEvents) {
    this.#context = context;
    this.#events = events;
    this.#queue = new TaskQueue(context.tasks, READS);
    this.#urgentQueue = new TaskQueue(context.tasks, READS);
    const prefix = context.names.content("", 0).slice(0, -2).replace(/[.$]/g, "\\$&");
    this.#pattern = new RegExp(`^${prefix}([0-9a-f]{64})\\.(\\d+)$`);
  }

  /** Starts caching the objects that are written to CONTENT from now on. */
  start(): void {
    this.#context.tasks.keepFollowing(
      { stream: "CONTENT", from: "new" },
      { record: (record) => this.#cacheRecord(record) },
    );
  }

  /** Estimated memory used by the cached objects. */
  get keptBytes(): number {
    return this.#cache.weight;
  }

  /** Evicts objects that were not used since the previous call. */
  rotate(): void {
    this.#cache.rotate();
  }

  /** Number of objects that were not found and are still being retried. */
  get missing(): number {
    return [...this.#reads.values()].filter(({ misses }) => misses > 0).length;
  }

  /** Returns the object if it is cached. Does not start a read. */
  get(digest: string): Uint8Array | undefined {
    return this.#cache.get(digest);
  }

  /** Starts reading an object, unless a read of it is already in progress. An urgent read waits for no ordinary one. */
  load(digest: string, isUrgent = false): void {
    if (this.#reads.has(digest) && !isUrgent) return;
    const read = this.#reads.getOrInsert(digest, { misses: 0, isQueued: true });
    (isUrgent ? this.#urgentQueue : this.#queue).add(() => this.#read(digest, read));
  }

  /** True if any of the objects was not found and is still being retried. */
  areMissing(digests: ReadonlySet<string>): boolean {
    return [...digests].some((digest) => (this.#reads.get(digest)?.misses ?? 0) > 0);
  }

  /** Cancels the read of an object. */
  abandon(digest: string): void {
    this.#reads.delete(digest);
  }

  /** Evicts an object that may be corrupt, so that the next `load` reads it from the stream. */
  invalidate(digest: string): void {
    this.#cache.delete(digest);
    this.#reads.delete(digest);
  }

  *#read(digest: string, read: Read): Task<void> {
    const { names, tasks } = this.#context;
    // While this read was queued, the object may have arrived, or the read may have been cancelled or
    // started from the other queue.
    if (this.#reads.get(digest) !== read || !read.isQueued) return;
    read.isQueued = false;
    const bytes = yield* attempt(readObject("CONTENT", (index) => names.content(digest, index)));
    if (this.#reads.get(digest) !== read) return;
    if (bytes instanceof Uint8Array) {
      this.#complete(digest, bytes);
      return;
    }
    read.misses += 1;
    tasks.start(this.#retryRead(digest, read));
    this.#events.missed(digest);
  }

  /**
   * After a backoff, asks any service that has the object to store it again, and retries the read.
   */
  *#retryRead(digest: string, read: Read): Task<void> {
    yield* pause(backoffMs(read.misses, RETRY_MS, RETRY_CAP_MS));
    if (this.#reads.get(digest) !== read) return;
    if (this.#wanted.push(digest) === 1) this.#context.tasks.start(this.#requestMissing());
    read.isQueued = true;
    this.#queue.add(() => this.#read(digest, read));
  }

  *#requestMissing(): Task<void> {
    yield* pause(BATCH_WINDOW_MS);
    const wanted = this.#wanted;
    this.#wanted = [];
    this.#context.outbox.count("ringwall_content_wants_total", undefined, wanted.length);
    requestContent(this.#context, wanted);
  }

  /** Caches a newly written CONTENT record, reassembling objects that span several records. */
  #cacheRecord(record: StoredRecord): void {
    const [, digest, index] = this.#pattern.exec(record.subject) ?? [];
    if (digest === undefined || index === undefined) return;
    const count = partCount(record);
    if (count <= 1) {
      this.#complete(digest, record.payload);
      return;
    }
    const parts = this.#partial.get(digest) ?? [];
    parts[Number(index)] = new Uint8Array(record.payload);
    this.#partial.set(digest, parts);
    // `Object.keys` skips the holes of the sparse array, unlike `length`.
    if (Object.keys(parts).length === count) {
      this.#complete(digest, Buffer.concat(parts));
      return;
    }
    const [oldest] = this.#partial.keys();
    if (this.#partial.size > PARTIAL_LIMIT && oldest !== undefined) this.#partial.delete(oldest);
  }

  #complete(digest: string, bytes: Uint8Array): void {
    this.#partial.delete(digest);
    this.#reads.delete(digest);
    // Copy the bytes so that the cache does not retain the receive buffer.
    this.#cache.set(digest, new Uint8Array(bytes));
    this.#events.arrived(digest);
  }
}
