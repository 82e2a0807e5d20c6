import type { StepClock } from "@ringwall/actor";
import { type Hello, readHostFacts } from "@ringwall/wire";

/** Tracks when an agent's last message arrived, and whether its session is open. */
export class Presence {
  /** Monotonic and wall-clock time of the agent's last message. */
  seenMs: number;
  seenUnixMs: number;
  /** True until the session ends. */
  isOpen = true;
  /** True if the agent's Hello names services, or guests that serve, and it therefore sends heartbeats more often. */
  readonly isServing: boolean;
  /** True if it also expects a pulse for each of those heartbeats, as the protocol promises without `followsPulseInterval`. */
  readonly needsPulses: boolean;
  /** Monotonic time of the last pulse, or of the session's start. */
  pulsedMs: number;
  /** The latest InventoryReport.confirm_id that was confirmed. */
  confirmedId = 0;
  #hasActivity = true;

  constructor({ monotonicMs, wallMs }: StepClock, hello?: Hello) {
    const { services = [], describedServices = [] } = hello?.inventory ?? {};
    this.isServing =
      services.length + describedServices.length > 0 || readHostFacts(hello?.facts).guestsServe;
    this.needsPulses = this.isServing && hello?.followsPulseInterval === false;
    this.pulsedMs = monotonicMs;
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

  recordPulse(nowMs: number): void {
    this.pulsedMs = nowMs;
  }

  confirm(id: number): void {
    this.confirmedId = id;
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
