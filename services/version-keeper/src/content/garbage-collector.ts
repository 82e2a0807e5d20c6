import {
  ask,
  attempt,
  EffectFailed,
  pause,
  readLast,
  scan,
  streamState,
  type Task,
  yieldToMailbox,
} from "@ringwall/actor";
import { partCount, readVersionRecord } from "@ringwall/streams";
import type { KeeperLogs } from "../context.ts";
import type { HoldMonitor } from "../held/hold-monitor.ts";
import type { ContentStore } from "./content-store.ts";
import { RetainedBodies } from "./retained-bodies.ts";

/** Factor by which the collection interval shrinks while CONTENT is over its size limit. */
const OVER_LIMIT_SPEEDUP = 12;

/**
 * Lower bound on the scaling of `collectAfterMs`. Writers may reference recently stored content
 * again without checking that it still exists.
 */
const MIN_AGE_SCALE = 0.25;

/** Heads marked in one step. */
const HEADS_PER_STEP = 20_000;

/** An unreferenced object, which is a candidate for deletion. */
interface Unmarked {
  parts: number;
  youngestUnixMs: number;
}

/**
 * Mark-and-sweep garbage collector for CONTENT. Deletes objects that were unmarked in two
 * consecutive rounds and are older than `collectAfterMs` (default 6 h). It marks the bodies of all
 * heads, those in force within `keepBodiesMs` (default 24 h), the last 8 of each workload, and the
 * sets they reference. Both periods shrink while CONTENT exceeds its size limit. A wrong deletion
 * only delays a policy, because writers store missing content again.
 */
export class GarbageCollector {
  readonly #context: KeeperLogs;
  readonly #content: ContentStore;
  readonly #held: HoldMonitor;
  readonly #isOwner: () => boolean;
  /** Digests that were unmarked in the previous round. */
  #unmarked = new Set<string>();
  /** Scale factor, at most 1, for both retention periods. Keeps CONTENT within its size limit. */
  #retentionScale = 1;

  /** `isOwner` returns whether this instance holds the collector slot. Only the holder collects. */
  constructor(
    context: KeeperLogs,
    content: ContentStore,
    held: HoldMonitor,
    isOwner: () => boolean,
  ) {
    this.#context = context;
    this.#content = content;
    this.#held = held;
    this.#isOwner = isOwner;
  }

  /** Starts periodic collection, which runs only while this instance holds the slot. */
  start(): void {
    this.#context.tasks.start(this.#run());
  }

  *#run(): Task<never> {
    const { collectMs } = this.#context.options;
    for (;;) {
      yield* pause(this.#retentionScale < 1 ? collectMs / OVER_LIMIT_SPEEDUP : collectMs);
      if (!this.#isOwner() || !this.#held.isClear) continue;
      const failure = yield* attempt(this.#round());
      if (failure instanceof EffectFailed) {
        this.#context.outbox.log("warn", `content garbage collection failed: ${failure.message}`);
      }
    }
  }

  *#round(): Task<void> {
    const { options, moment, outbox } = this.#context;
    const { contentBytes, collectAfterMs } = options;
    const { size } = yield* streamState("CONTENT");
    this.#retentionScale = Math.min(
      1,
      (this.#retentionScale * contentBytes) / Math.max(1, size?.bytes ?? 0),
    );
    const unmarked = yield* this.#findUnmarked();
    const nowUnixMs = moment().wallMs;
    const ageMs = collectAfterMs * Math.max(MIN_AGE_SCALE, this.#retentionScale);
    let deleted = 0;
    for (const [digest, object] of unmarked) {
      const old = nowUnixMs - object.youngestUnixMs > ageMs;
      const goes = old && this.#unmarked.has(digest) && this.#isOwner();
      if (goes) deleted += yield* this.#delete(digest, object);
    }
    this.#unmarked = new Set(unmarked.keys());
    outbox.count("ringwall_content_rounds_total");
    outbox.log("info", "content garbage collection finished", { unmarked: unmarked.size, deleted });
  }

  /**
   * Returns the unreferenced objects. Scans CONTENT once, sequentially, because it can be a
   * gigabyte.
   */
  *#findUnmarked(): Task<ReadonlyMap<string, Unmarked>> {
    const { names, tasks } = this.#context;
    const kept = yield* this.#retainedBodies();
    const heads = yield* this.#heads();
    const bodies = new Set([...kept, ...heads]);
    const unread = new Set(bodies);
    const others = new Map<string, Unmarked>();
    const sets = new Set<string>();
    /** Damaged or multi-part bodies, which must be read individually. */
    const again: string[] = [];
    const prefix = names.content("", 0).slice(0, -2);
    yield* scan(tasks, { stream: "CONTENT", from: "all" }, (record) => {
      const { subject, timeUnixMs, payload } = record;
      const [digest = "", index] = subject.slice(prefix.length).split(".");
      if (unread.delete(digest)) {
        const named = partCount(record) === 1 ? this.#content.setsIn(digest, payload) : undefined;
        if (named === undefined) again.push(digest);
        for (const set of named ?? []) sets.add(set);
      } else if (!bodies.has(digest)) {
        const object = others.get(digest) ?? { parts: 0, youngestUnixMs: 0 };
        object.parts = Math.max(object.parts, Number(index) + 1);
        object.youngestUnixMs = Math.max(object.youngestUnixMs, timeUnixMs);
        others.set(digest, object);
      }
    });
    for (const body of again) {
      const named = yield* this.#content.setsOf(body);
      if (named === undefined) unread.add(body);
      for (const set of named ?? []) sets.add(set);
    }
    const missing = [...heads].find((body) => unread.has(body));
    if (missing !== undefined) {
      // The sets that this head references are unknown, so nothing can be deleted safely.
      throw new EffectFailed(
        "read-last",
        "not-found",
        `content ${missing} of a current policy is missing`,
      );
    }
    for (const set of sets) others.delete(set);
    return others;
  }

  /** Returns the bodies to retain in addition to those of the heads. */
  *#retainedBodies(): Task<ReadonlySet<string>> {
    const { tasks, moment, options } = this.#context;
    const kept = new RetainedBodies(moment().wallMs - options.keepBodiesMs * this.#retentionScale);
    yield* scan(tasks, { stream: "VERSIONS", from: "all" }, (record) => {
      const read = readVersionRecord(record);
      if (read?.case === "batch") kept.addBatch(read.value);
    });
    return kept.bodies();
  }

  *#heads(): Task<ReadonlySet<string>> {
    const heads = new Set<string>();
    let looked = 0;
    for (const partition of this.#context.versions.partitions) {
      for (const { digest } of partition.heads.values()) {
        heads.add(digest);
        looked += 1;
        if (looked % HEADS_PER_STEP === 0) yield* yieldToMailbox();
      }
    }
    heads.delete("");
    return heads;
  }

  /** Deletes an object unless it was stored again since the scan. Returns 1 if deleted, else 0. */
  *#delete(digest: string, { parts, youngestUnixMs }: Unmarked): Task<number> {
    const { names, outbox } = this.#context;
    const subjects = Array.from({ length: parts }, (_, index) => names.content(digest, index));
    for (const subject of subjects) {
      const now = yield* readLast("CONTENT", subject);
      if (now !== undefined && now.timeUnixMs > youngestUnixMs) return 0;
    }
    for (const subject of subjects) {
      yield* ask((tag) => ({ kind: "trim", tag, stream: "CONTENT", subject, all: true }));
    }
    outbox.count("ringwall_content_deleted_total", {}, parts);
    return 1;
  }
}
