import { Actor } from "./actor.ts";
import type { Clock } from "./clock.ts";
import type { Driver } from "./driver.ts";
import type { Reducer } from "./reducer.ts";

/** How long an actor processes messages before it yields to the event loop. */
const TURN_MS = 8;

/** A step that takes longer than this is reported to `onSlowStep`. */
const STEP_LIMIT_MS = 10;

/** Interval at which a stopping actor checks whether it is idle. */
const DRAIN_POLL_MS = 5;

/** A running actor. */
export interface RunningActor {
  /** Number of messages in the mailbox. */
  readonly depth: number;
  /** Number of core NATS messages dropped because the mailbox was at its limit. */
  readonly dropped: number;
  /** Resolves once the actor has stopped. Rejects if the reducer throws, which ends the actor. */
  readonly ended: Promise<void>;
  /**
   * Shuts down gracefully: stops accepting input, delivers `stop`, and runs until the mailbox is
   * empty and all effects have completed. Resolves to false if that takes longer than `deadlineMs`.
   */
  stop(deadlineMs: number): Promise<boolean>;
}

/**
 * Delivers `start` and runs the actor until it is stopped or its reducer throws. Calls `onSlowStep`
 * for each step that takes longer than 10 ms.
 */
export function runActor(
  reducer: Reducer,
  driver: Driver,
  clock: Clock,
  onSlowStep: (messageKind: string, tookMs: number) => void = () => undefined,
): RunningActor {
  let scheduled = false;
  let stopping: Promise<boolean> | undefined;
  const ended = Promise.withResolvers<void>();
  ended.promise.catch(() => undefined);
  const schedule = () => {
    if (!scheduled) {
      scheduled = true;
      clock.soon(turn);
    }
  };
  const actor = new Actor({ reducer, driver, clock, wake: schedule });

  function turn(): void {
    scheduled = false;
    const begunMs = clock.monotonicMs();
    let beforeMs = begunMs;
    try {
      while (actor.depth > 0 && beforeMs - begunMs < TURN_MS) {
        const kind = actor.stepOnce();
        const afterMs = clock.monotonicMs();
        if (kind !== undefined && afterMs - beforeMs > STEP_LIMIT_MS) {
          onSlowStep(kind, afterMs - beforeMs);
        }
        beforeMs = afterMs;
      }
    } catch (error) {
      actor.close();
      driver.quiesce();
      ended.reject(error);
      return;
    }
    if (actor.depth > 0) schedule();
  }

  async function drain(deadlineMs: number): Promise<boolean> {
    driver.quiesce();
    actor.deliver({ kind: "stop" });
    const until = clock.monotonicMs() + deadlineMs;
    while ((actor.depth > 0 || actor.chains > 0) && clock.monotonicMs() < until) {
      await new Promise<void>((resolve) => clock.after(DRAIN_POLL_MS, resolve));
    }
    const rested = actor.depth === 0 && actor.chains === 0;
    actor.close();
    ended.resolve();
    return rested;
  }

  actor.deliver({ kind: "start" });
  return {
    get depth() {
      return actor.depth;
    },
    get dropped() {
      return actor.dropped;
    },
    ended: ended.promise,
    stop: (deadlineMs) => {
      stopping ??= drain(deadlineMs);
      return stopping;
    },
  };
}
