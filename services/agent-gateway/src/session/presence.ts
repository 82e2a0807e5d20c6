import type { StepClock } from "@ringwall/actor";

/** Tracks when an agent's last message arrived, and whether its session is open. */
export class Presence {
  /** Monotonic and wall-clock time of the agent's last message. */
  seenMs: number;
  seenUnixMs: number;
  /** True until the session ends. */
  isOpen = true;
  #hasActivity = true;

  constructor({ monotonicMs, wallMs }: StepClock) {
    this.seenMs = monotonicMs;
    this.seenUnixMs = wallMs;
  }

  /** Records a message from the agent. */
  recordMessage({ monotonicMs, wallMs }: StepClock): void {
    this.seenMs = monotonicMs;
    this.seenUnixMs = wallMs;
    this.#hasActivity = true;
  }

  /** Records a clean shutdown of the agent by backdating its last message to `sinceMs`. */
  recordShutdown(sinceMs: number): void {
    this.seenMs = sinceMs;
  }

  /** Marks the session as ended. */
  end(): void {
    this.isOpen = false;
  }

  /** True if a message has arrived since the previous call. */
  takeActivity(): boolean {
    const isNews = this.#hasActivity;
    this.#hasActivity = false;
    return isNews;
  }
}
