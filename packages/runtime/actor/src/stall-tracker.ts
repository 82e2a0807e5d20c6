/** A tick may be this late before the delay counts as a stall. */
const TOLERANCE_MS = 250;

/** Older stalls are forgotten, and then extend no timeout. */
const MAX_STALLS = 600;

/**
 * Records the periods in which a process could not receive messages, because it was paused, blocked
 * or behind with its mailbox. Silence in such a period says nothing about the sender.
 *
 * Call `tick` from a periodic timer that waits in the same queue as the messages. Each pass through
 * that queue then counts as little more than one interval, however long it took. All times are
 * monotonic.
 */
export class StallTracker {
  readonly #intervalMs: number;
  /** Newest first, without overlaps. */
  readonly #stalls: { readonly fromMs: number; readonly toMs: number }[] = [];
  #totalMs = 0;
  /** The time from which the next tick is late. */
  #dueMs = Number.POSITIVE_INFINITY;

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** `intervalMs` is the time until the next tick, for a timer whose interval varies. */
  tick(nowMs: number, intervalMs: number = this.#intervalMs): void {
    this.add(0, nowMs);
    this.#dueMs = nowMs + intervalMs + TOLERANCE_MS;
  }

  /** Records a stall that ends now and that the ticks do not show, such as that of a relay. */
  add(durationMs: number, nowMs: number): void {
    const lastMs = this.#stalls[0]?.toMs ?? Number.NEGATIVE_INFINITY;
    const fromMs = Math.max(Math.min(nowMs - durationMs, this.#dueMs), lastMs);
    if (fromMs >= nowMs) return;
    if (this.#stalls.unshift({ fromMs, toMs: nowMs }) > MAX_STALLS) this.#stalls.pop();
    this.#totalMs += nowMs - fromMs;
    this.#dueMs = Math.max(this.#dueMs, nowMs);
  }

  /** Reads a clock that stands still during stalls. */
  runningMs(nowMs: number): number {
    return Math.min(nowMs, this.#dueMs) - this.#totalMs;
  }

  /** Returns the length of the period up to now that has `timeoutMs` outside of stalls. */
  extend(timeoutMs: number, nowMs: number): number {
    let extendedMs = timeoutMs + Math.max(0, nowMs - this.#dueMs);
    for (const { fromMs, toMs } of this.#stalls) {
      if (toMs < nowMs - extendedMs) break;
      extendedMs += toMs - fromMs;
    }
    return extendedMs;
  }
}
