import { afterTick } from "./tick.ts";

/** An actor's source of time and randomness: real in production, virtual in simulation. */
export interface Clock {
  /** Wall clock, Unix milliseconds; may jump. */
  wallMs(): number;
  /** Monotonic clock, milliseconds from an arbitrary start. */
  monotonicMs(): number;
  /** Uniform in [0, 1). */
  random(): number;
  /** Calls `call` once after `delayMs`. Returns a function that cancels the timer. */
  after(delayMs: number, call: () => void): () => void;
  /** Like `after`, for a periodic timer: it may fire early, together with the others. */
  afterTick?(periodMs: number, call: () => void): () => void;
  /** Calls `call` once after other pending work has run, like `setImmediate`. */
  soon(call: () => void): void;
}

/** The system's clocks, timers and random source. */
export const systemClock: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  random: Math.random,
  after: (delayMs, call) => {
    const timer = setTimeout(call, delayMs);
    return () => clearTimeout(timer);
  },
  afterTick,
  soon: (call) => {
    setImmediate(call);
  },
};
