import type { Moment } from "@ringwall/actor";

/** When an agent was heard of; the inbox says so. */
export class Presence {
  /** Monotonic and wall time of its last message. */
  seenMs: number;
  seenUnixMs: number;
  /** True until its session ends. */
  isOpen = true;
  #isNews = true;

  constructor({ monotonicMs, wallMs }: Moment) {
    this.seenMs = monotonicMs;
    this.seenUnixMs = wallMs;
  }

  /** The agent said something. */
  heard({ monotonicMs, wallMs }: Moment): void {
    this.seenMs = monotonicMs;
    this.seenUnixMs = wallMs;
    this.#isNews = true;
  }

  /** The agent said farewell: it counts as silent since then. */
  left(sinceMs: number): void {
    this.seenMs = sinceMs;
  }

  /** Its session has ended. */
  end(): void {
    this.isOpen = false;
  }

  /** True if it was heard of since the last call. */
  takeNews(): boolean {
    const isNews = this.#isNews;
    this.#isNews = false;
    return isNews;
  }
}
