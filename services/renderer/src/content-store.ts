import { chain, type Effect, type Task, waitForSignal } from "@ringwall/actor";
import type { Engine } from "@ringwall/engine";
import { HEADER, splitObject } from "@ringwall/streams";
import type { RendererContext } from "./context.ts";

/** Maximum number of objects written in one chain of appends. */
const OBJECTS_PER_CHAIN = 512;

const SIGNAL = "content";

/** Content objects by digest in hex. */
export type Objects = ReadonlyMap<string, Uint8Array>;

interface EnsureOptions {
  /** Default: the option `contentAgeMs`. */
  readonly maxAgeMs?: number;
  readonly isWanted?: () => boolean;
}

/** Writes content objects to the CONTENT stream and caches when each was last written. */
export class ContentStore {
  readonly #context: RendererContext;
  /** Monotonic time of each object's last write, by digest. */
  readonly #stored = new Map<string, number>();
  readonly #inFlight = new Set<string>();
  #prunedMs = 0;

  constructor(context: RendererContext) {
    this.#context = context;
  }

  /**
   * Ensures that each object was written within the last `maxAgeMs`. A batch may
   * refer to the objects only after this returns true. It gives up and returns false once
   * `isWanted` does. Throws EffectFailed.
   */
  *ensure(objects: Objects, { maxAgeMs, isWanted }: EnsureOptions = {}): Task<boolean> {
    let missing = [...objects];
    for (;;) {
      // Objects that were found fresh are not checked again, or a slow write would never finish.
      missing = missing.filter(([digest]) => !this.#isFresh(digest, maxAgeMs));
      if (isWanted?.() === false) return false;
      if (missing.length === 0) return true;
      const mine = missing.filter(([digest]) => !this.#inFlight.has(digest));
      if (mine.length > 0) {
        yield* this.#put(mine.slice(0, OBJECTS_PER_CHAIN));
      } else {
        // Another task is writing the rest. If it fails, the next iteration takes over.
        yield* waitForSignal(SIGNAL, this.#context.options.retryMs);
      }
    }
  }

  /**
   * Encodes the objects of these bodies that are not stored yet. Call it before yielding, because a later
   * flush may free them.
   */
  unstored(source: Pick<Engine, "objectsOf">, bodies: Iterable<string>): Map<string, Uint8Array> {
    const objects = new Map<string, Uint8Array>();
    for (const body of bodies) {
      for (const { digest, encode } of source.objectsOf(body)) {
        if (!objects.has(digest) && !this.#isFresh(digest)) objects.set(digest, encode());
      }
    }
    return objects;
  }

  /** True if the object was put within the last `maxAgeMs`. */
  #isFresh(digest: string, maxAgeMs: number = this.#context.options.contentAgeMs): boolean {
    const storedMs = this.#stored.get(digest);
    return storedMs !== undefined && this.#context.moment().monotonicMs - storedMs <= maxAgeMs;
  }

  *#put(objects: readonly (readonly [string, Uint8Array])[]): Task<void> {
    const beganMs = this.#context.moment().monotonicMs;
    this.#prune(beganMs);
    for (const [digest] of objects) this.#inFlight.add(digest);
    try {
      yield* chain((tag) =>
        objects.flatMap(([digest, bytes]) => this.#appends(tag, digest, bytes)),
      );
      for (const [digest] of objects) this.#stored.set(digest, beganMs);
      this.#context.outbox.count("ringwall_content_put_total", {}, objects.length);
    } finally {
      for (const [digest] of objects) this.#inFlight.delete(digest);
      this.#context.tasks.signal(SIGNAL);
    }
  }

  /** Evicts cache entries older than `contentAgeMs`, whose objects would be rewritten anyway. */
  #prune(nowMs: number): void {
    const { contentAgeMs } = this.#context.options;
    if (nowMs - this.#prunedMs < contentAgeMs) return;
    this.#prunedMs = nowMs;
    for (const [digest, storedMs] of this.#stored) {
      if (nowMs - storedMs > contentAgeMs) this.#stored.delete(digest);
    }
  }

  #appends(tag: string, digest: string, bytes: Uint8Array): Effect[] {
    const parts = splitObject(bytes);
    const headers = { [HEADER.type]: "Content", [HEADER.count]: String(parts.length) };
    return parts.map((payload, index) => ({
      kind: "append",
      tag,
      stream: "CONTENT",
      subject: this.#context.names.content(digest, index),
      payload,
      headers,
    }));
  }
}
