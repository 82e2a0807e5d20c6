/** Interval between lease checks. */
export const TICK_MS = 1_000;

/** A longer gap between ticks means that the process was paused. */
const MAX_TICK_INTERVAL_MS = 5_000;

/** After this long without any NATS traffic, missing heartbeats say nothing about the workloads. */
const OUTAGE_AFTER_MS = 10_000;

/** Whether heartbeats could have been received since the previous tick. */
type TickResult =
  | { readonly kind: "usual" }
  /** NATS is silent, so no lease may lapse. */
  | { readonly kind: "blind" }
  /** A period without reception has just ended, so every lease restarts. */
  | { readonly kind: "regrant"; readonly reason: "pause" | "blind" };

/** Detects periods in which heartbeats could not be received: process pauses and NATS outages. */
export class LeaseClock {
  #tickMs: number;
  #lastTrafficMs: number;
  #blind = false;

  constructor(nowMs: number) {
    this.#tickMs = nowMs;
    this.#lastTrafficMs = nowMs;
  }

  /** Records that a message arrived from NATS. */
  recordTraffic(nowMs: number): void {
    this.#lastTrafficMs = nowMs;
  }

  tick(nowMs: number): TickResult {
    const paused = nowMs - this.#tickMs > MAX_TICK_INTERVAL_MS;
    const wasBlind = this.#blind;
    this.#tickMs = nowMs;
    this.#blind = nowMs - this.#lastTrafficMs > OUTAGE_AFTER_MS;
    if (this.#blind) return { kind: "blind" };
    if (wasBlind) return { kind: "regrant", reason: "blind" };
    return paused ? { kind: "regrant", reason: "pause" } : { kind: "usual" };
  }
}
