import {
  ask,
  attempt,
  EffectFailed,
  parallel,
  pause,
  type StoredRecord,
  scan,
  streamState,
  type Task,
  yieldToMailbox,
} from "@ringwall/actor";
import { CONTENT_REUSE_MS, partCount, readVersionRecord } from "@ringwall/streams";
import type { KeeperLogs } from "../../context.ts";
import type { ContentStore } from "./content-store.ts";
import { EvictionList, MIN_CHARGE_BYTES, type StoredPart, storedBytes } from "./eviction-list.ts";
import { RetainedBodies } from "./retained-bodies.ts";

/** Fraction of the size limit that may be written between two evictions. */
const HEADROOM = 0.25;

/**
 * Eviction spares recent objects, up to this fraction of the size limit. Their versions may still be
 * on the way, and a renderer refers to them again without storing them.
 */
const RECENT_SHARE = 0.5;
const RECENT_MS = 2 * CONTENT_REUSE_MS;

/** Fraction of the size limit that applies while the NATS store is full or nearly full. */
const LOW_SPACE_SHARE = 0.125;

/** This many replaced objects cost the server little memory, so even a small store may keep them. */
const MIN_MESSAGE_LIMIT = 4096;

/** Maximum number of messages that one eviction deletes. */
const MAX_EVICTED = 100_000;

/** Maximum number of concurrent reads or deletions. */
const CONCURRENCY = 16;

/** Heads marked in one step. */
const HEADS_PER_STEP = 20_000;

interface GarbageCollectorDeps {
  readonly context: KeeperLogs;
  readonly content: ContentStore;
  /** True if this instance holds the collector slot and the control plane is not held. */
  readonly mayCollect: () => boolean;
  readonly isLowOnSpace: () => boolean;
}

/**
 * Mark-and-sweep garbage collector for CONTENT. It keeps the bodies of all heads and their sets, and
 * deletes other objects for two reasons:
 *
 * - Expiry deletes objects that are older than `collectAfterMs` and were unmarked in two consecutive
 *   rounds. It also marks the bodies in force within `keepBodiesMs`, and each workload's last 8.
 * - Eviction keeps CONTENT near `contentBytes`, with at most one replaced object for each
 *   `MIN_CHARGE_BYTES` of that. It marks only the heads, because under churn the last bodies of
 *   removed pods alone refer to every copy of a set.
 *
 * A wrong deletion only delays a policy, because renderers store missing content again on request.
 */
export class GarbageCollector {
  readonly #deps: GarbageCollectorDeps;
  /** Digests that the previous round of expiry found old and unmarked. */
  #unmarked = new Set<string>();
  /** What the last eviction left, if it ran out of objects to delete. */
  #floor: { readonly bytes: number; readonly atMs: number } | undefined;
  /** The number of objects that the last eviction marked. */
  #liveCount = 0;

  constructor(deps: GarbageCollectorDeps) {
    this.#deps = deps;
  }

  /** Starts expiry and eviction as separate tasks, because a round of expiry can take minutes. */
  start(): void {
    const { tasks, options } = this.#deps.context;
    tasks.start(this.#repeat(options.collectMs, () => this.#expire()));
    tasks.start(this.#repeat(options.checkpointLookMs, () => this.#evict()));
  }

  *#repeat(intervalMs: number, round: () => Task<void>): Task<never> {
    const { context, mayCollect } = this.#deps;
    for (;;) {
      yield* pause(intervalMs);
      const failure = mayCollect() ? yield* attempt(round()) : undefined;
      if (failure instanceof EffectFailed) {
        context.outbox.log("warn", `content garbage collection failed: ${failure.message}`);
      }
    }
  }

  *#expire(): Task<void> {
    const unmarked = yield* this.#findExpired();
    const twice = [...unmarked].filter(([digest]) => this.#unmarked.has(digest));
    this.#unmarked = new Set(unmarked.keys());
    yield* this.#sweep(
      twice.flatMap(([, parts]) => parts),
      "age",
      unmarked.size,
    );
  }

  /** Reads the heads' manifests and the headers of CONTENT, but no set and nothing of VERSIONS. */
  *#evict(): Task<void> {
    const { context, content, isLowOnSpace } = this.#deps;
    const { options, moment, tasks } = context;
    const limit = options.contentBytes * (isLowOnSpace() ? LOW_SPACE_SHARE : 1);
    const { size, lastSequence } = yield* streamState("CONTENT");
    if (size === undefined) return;
    const messageLimit = Math.max(options.contentBytes / MIN_CHARGE_BYTES, MIN_MESSAGE_LIMIT);
    const hasTooMany = size.messages - this.#liveCount > messageLimit;
    if (!hasTooMany && !this.#isTooLarge(size.bytes, limit)) return;
    const live = yield* this.#liveObjects();
    this.#liveCount = live.size;
    const missing = new Set(live);
    const excess = {
      bytes: size.bytes - limit * (1 - HEADROOM),
      messages: size.messages - live.size - messageLimit * (1 - HEADROOM),
    };
    const candidates = new EvictionList(excess, MAX_EVICTED);
    const { wallMs, monotonicMs } = moment();
    let newerBytes = size.bytes;
    let unmarked = 0;
    yield* scan(tasks, { stream: "CONTENT", from: "all", headersOnly: true }, (record) => {
      const digest = digestOf(record);
      const ageMs = wallMs - record.timeUnixMs;
      newerBytes -= storedBytes(record);
      missing.delete(digest);
      const isRecent = ageMs < RECENT_MS && newerBytes < limit * RECENT_SHARE;
      if (isRecent || record.sequence > lastSequence || live.has(digest)) return;
      unmarked += 1;
      candidates.add(record, ageMs);
    });
    const { parts, bytes } = candidates.select();
    yield* this.#sweep(parts, "size", unmarked);
    const isExhausted = parts.length === unmarked;
    this.#floor = isExhausted ? { bytes: size.bytes - bytes, atMs: monotonicMs } : undefined;
    // A missing manifest must not stop an eviction, because storing it again needs room.
    content.requestMissing([...missing]);
  }

  /** Avoids a scan at every check while the objects that must stay exceed the limit. */
  #isTooLarge(bytes: number, limit: number): boolean {
    if (bytes <= limit) return false;
    if (this.#floor === undefined || bytes > this.#floor.bytes + limit * HEADROOM) return true;
    return this.#deps.context.moment().monotonicMs - this.#floor.atMs >= RECENT_MS;
  }

  /** Returns the bodies of the heads, and the sets that they refer to. */
  *#liveObjects(): Task<ReadonlySet<string>> {
    const { context, content } = this.#deps;
    const live = yield* this.#heads();
    yield* parallel(context.tasks, [...live], CONCURRENCY, function* (body) {
      for (const set of (yield* content.setsOf(body)) ?? []) live.add(set);
      // Cached manifests would otherwise all be decoded in one step.
      yield* yieldToMailbox();
    });
    return live;
  }

  /**
   * Returns the parts of the old, unmarked objects by digest. Scans CONTENT once, sequentially,
   * because there can be too many retained bodies to read each.
   */
  *#findExpired(): Task<ReadonlyMap<string, readonly StoredPart[]>> {
    const { context, content } = this.#deps;
    const oldUnixMs = context.moment().wallMs - context.options.collectAfterMs;
    const kept = yield* this.#retainedBodies();
    const heads = yield* this.#heads();
    const bodies = new Set([...kept, ...heads]);
    const unread = new Set(bodies);
    const others = new Map<string, StoredPart[]>();
    const sets = new Set<string>();
    /** Damaged or multi-part bodies, which must be read individually. */
    const again: string[] = [];
    yield* scan(context.tasks, { stream: "CONTENT", from: "all" }, (record) => {
      const { subject, sequence, timeUnixMs, payload } = record;
      const digest = digestOf(record);
      if (unread.delete(digest)) {
        const named = partCount(record) === 1 ? content.setsIn(digest, payload) : undefined;
        if (named === undefined) again.push(digest);
        for (const set of named ?? []) sets.add(set);
      } else if (!bodies.has(digest) && timeUnixMs < oldUnixMs) {
        others.set(digest, [...(others.get(digest) ?? []), { subject, sequence }]);
      }
    });
    for (const body of again) {
      const named = yield* content.setsOf(body);
      if (named === undefined) unread.add(body);
      for (const set of named ?? []) sets.add(set);
    }
    const missing = [...heads].filter((body) => unread.has(body));
    if (missing.length > 0) {
      content.requestMissing(missing);
      // The sets that these heads reference are unknown, so nothing can be deleted safely.
      const message = `content ${missing[0]} of a current policy is missing`;
      throw new EffectFailed("read-last", "not-found", message);
    }
    for (const set of sets) others.delete(set);
    return others;
  }

  /** Returns the bodies that expiry retains in addition to those of the heads. */
  *#retainedBodies(): Task<ReadonlySet<string>> {
    const { tasks, moment, options } = this.#deps.context;
    const kept = new RetainedBodies(moment().wallMs - options.keepBodiesMs);
    yield* scan(tasks, { stream: "VERSIONS", from: "all" }, (record) => {
      const read = readVersionRecord(record);
      if (read?.case === "batch") kept.addBatch(read.value);
    });
    return kept.bodies();
  }

  *#heads(): Task<Set<string>> {
    const heads = new Set<string>();
    let looked = 0;
    for (const { digest } of this.#deps.context.versions.heads.values()) {
      heads.add(digest);
      looked += 1;
      if (looked % HEADS_PER_STEP === 0) yield* yieldToMailbox();
    }
    heads.delete("");
    return heads;
  }

  /** Deletes by sequence, so that a part that was stored again since the scan survives. */
  *#sweep(parts: readonly StoredPart[], reason: "age" | "size", unmarked: number): Task<void> {
    const { context, mayCollect } = this.#deps;
    const { tasks, outbox } = context;
    // In the stream's order, the server loads each block of its store only once.
    const ordered = parts.toSorted((a, b) => a.sequence - b.sequence);
    yield* parallel(tasks, ordered, CONCURRENCY, function* ({ subject, sequence }) {
      if (!mayCollect()) {
        throw new EffectFailed("trim", "unavailable", "the slot was lost, or a hold began");
      }
      const below = sequence + 1;
      yield* ask((tag) => ({ kind: "trim", tag, stream: "CONTENT", subject, below, all: true }));
      outbox.count("ringwall_content_deleted_total");
    });
    outbox.count("ringwall_content_rounds_total");
    const fields = { reason, unmarked, deleted: parts.length };
    outbox.log("info", "content garbage collection finished", fields);
  }
}

function digestOf({ subject }: StoredRecord): string {
  return subject.split(".").at(-2) ?? "";
}
