import type { Clock } from "@ringwall/actor";
import { DAY_S } from "../journal/day-page.ts";

/** The time at which a HandClock starts, in Unix seconds. */
export const MORNING_S = 20_000 * DAY_S + 36_000;

/** A clock that the test advances manually. */
export class HandClock implements Clock {
  /** Offset of the wall clock from the monotonic clock. */
  aheadMs = 0;
  #nowMs = 0;
  readonly #calls = new Set<{ readonly atMs: number; readonly call: () => void }>();

  wallMs(): number {
    return MORNING_S * 1000 + this.#nowMs + this.aheadMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  random(): number {
    return 0.5;
  }

  after(delayMs: number, call: () => void): () => void {
    const entry = { atMs: this.#nowMs + delayMs, call };
    this.#calls.add(entry);
    return () => this.#calls.delete(entry);
  }

  soon(call: () => void): void {
    this.after(0, call);
  }

  /** Advances the clock, letting pending promises settle between timers. */
  async pass(durationMs: number): Promise<void> {
    const untilMs = this.#nowMs + durationMs;
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      const [next] = [...this.#calls].sort((a, b) => a.atMs - b.atMs);
      if (next === undefined || next.atMs > untilMs) break;
      this.#calls.delete(next);
      this.#nowMs = next.atMs;
      next.call();
    }
    this.#nowMs = untilMs;
  }
}
