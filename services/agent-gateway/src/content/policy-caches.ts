import { pauseUntilTick, type Task, yieldToMailbox } from "@ringwall/actor";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import { BodyCache } from "./body-cache.ts";
import { DeltaCache } from "./delta-cache.ts";
import { ObjectCache } from "./object-cache.ts";
import { SetChangeCache } from "./set-change-cache.ts";

/**
 * Heartbeat intervals between cache rotations. Each heartbeat of a synced agent touches its own
 * body, and those of guests are pinned, so a body that is untouched for this long is unused.
 */
const ROTATION_HEARTBEATS = 3;
const MIN_ROTATION_MS = 30_000;

/** Interval at which the cached modes are checked. */
const MODES_MS = 1000;
const HEADS_PER_STEP = 5000;

/** A pass over all heads, which evicts the modes of other bodies, starts after this many new modes. */
const MODES_PER_PASS = 10_000;

/** Interval at which unneeded assemblies with missing parts are abandoned. */
const CLEANUP_INTERVAL_MS = 5000;

/** Callbacks that connect the body cache to the sessions. */
interface BodyEvents {
  /** Called when a body becomes ready, or when one of its parts is not found. */
  readonly changed: (digest: string) => void;
  /** True if a session is waiting for the body. */
  readonly isAwaited: (digest: string) => boolean;
}

/** The gateway's policy caches: stored objects, assembled bodies, and the changes between them. */
export class PolicyCaches {
  readonly objects: ObjectCache;
  readonly bodies: BodyCache;
  readonly deltas: DeltaCache;
  readonly sets = new SetChangeCache();
  readonly #context: GatewayContext;
  readonly #logs: Logs;
  readonly #events: BodyEvents;

  constructor(context: GatewayContext, logs: Logs, events: BodyEvents) {
    this.#context = context;
    this.#logs = logs;
    this.#events = events;
    this.objects = new ObjectCache(context, {
      arrived: (digest) => this.bodies.onObjectLoaded(digest),
      missed: (digest) => this.bodies.onObjectMissing(digest),
    });
    this.bodies = new BodyCache(this.objects, events.changed);
    this.deltas = new DeltaCache(this.bodies);
  }

  /** Starts following CONTENT, and starts the timers that evict unused cache entries. */
  start(): void {
    const { tasks, heartbeatMs } = this.#context;
    this.objects.start();
    tasks.every(Math.max(MIN_ROTATION_MS, ROTATION_HEARTBEATS * heartbeatMs), () => {
      this.bodies.rotate();
      this.deltas.rotate();
      this.sets.rotate();
      this.objects.rotate();
    });
    tasks.every(CLEANUP_INTERVAL_MS, () => this.bodies.abandonUnneeded(this.#events.isAwaited));
    tasks.start(this.#evictModes());
  }

  *#evictModes(): Task<never> {
    for (;;) {
      yield* pauseUntilTick(MODES_MS);
      if (this.bodies.newModes < MODES_PER_PASS) continue;
      this.bodies.rotateModes();
      let looked = 0;
      for (const { digest } of this.#logs.versions.heads.values()) {
        this.bodies.modeOf(digest);
        looked += 1;
        if (looked % HEADS_PER_STEP === 0) yield* yieldToMailbox();
      }
    }
  }
}
