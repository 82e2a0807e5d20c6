import type { Effect } from "./effect.ts";
import type { Message } from "./message.ts";

/** The clock readings and random source of one step. A reducer must use no others. */
export interface StepClock {
  /** Wall clock, Unix milliseconds; may jump. */
  readonly wallMs: number;
  /** Monotonic clock, milliseconds from an arbitrary start; never goes back. */
  readonly monotonicMs: number;
  /** Uniform in [0, 1). */
  readonly random: () => number;
}

/**
 * An actor's behaviour. `step` may mutate the reducer's own state, but must not do I/O or read
 * clocks, random sources or shared state. A step should take at most 10 ms. For longer work, return
 * an `again` effect and continue when its message arrives.
 */
export interface Reducer {
  step(message: Message, moment: StepClock): readonly Effect[];
}
