import type { TableListener } from "@ringwall/nftables";
import { type DeadlineClock, remainingMs, type TimeBounds } from "@ringwall/rendered";
import type { Deadlines } from "./timers.ts";

/** `setTimeout` fires at once for a longer delay. */
const LONGEST_DELAY_MS = 2 ** 31 - 1;

/** Wakes a backend when one of its rules ends, and when the clock jumps. Without deadlines, it does nothing. */
export class DeadlineAlarm {
  readonly #clock: DeadlineClock;
  readonly #work: (hasJumped: boolean) => Promise<void>;
  readonly #listeners = new Set<TableListener>();
  #timer: NodeJS.Timeout | undefined;
  #unwatchClock: (() => void) | undefined;

  /** `work` must call `set`. */
  constructor(clock: DeadlineClock, work: (hasJumped: boolean) => Promise<void>) {
    this.#clock = clock;
    this.#work = work;
  }

  /** Waits for the first deadline after `handled`, which is the time up to which the caller has ended rules. */
  set(deadlines: Deadlines | undefined, handled: TimeBounds): void {
    if (!deadlines?.size) {
      this.stop();
      return;
    }
    clearTimeout(this.#timer);
    this.#unwatchClock ??= this.#clock.watch(() => this.#ring(true));
    const now = this.#clock.read();
    let delayMs = Number.POSITIVE_INFINITY;
    for (const each of deadlines.values())
      if (remainingMs(each, handled) > 0) delayMs = Math.min(delayMs, remainingMs(each, now));
    if (delayMs === Number.POSITIVE_INFINITY) return;
    const boundedMs = Math.min(Math.max(Math.ceil(delayMs), 0) + 1, LONGEST_DELAY_MS);
    this.#timer = setTimeout(() => this.#ring(false), boundedMs).unref();
  }

  /** Asks `failed` for a repair if the work fails, which tries again and reports it. Returns a function that stops this. */
  watch(failed: TableListener): () => void {
    this.#listeners.add(failed);
    return () => this.#listeners.delete(failed);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#unwatchClock?.();
    this.#unwatchClock = undefined;
  }

  #ring(hasJumped: boolean): void {
    this.#work(hasJumped).catch(() => {
      for (const failed of this.#listeners) failed(false);
    });
  }
}
