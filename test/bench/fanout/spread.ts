import { percentiles } from "../../support/timing.ts";

/** Distribution of latency over all agents, in milliseconds. */
export interface Spread {
  readonly p50: number;
  readonly p99: number;
  readonly max: number;
  /** The quickest agent. */
  readonly min: number;
}

/** Returns the distribution of the timestamps relative to `sinceMs`. */
export function spreadSince(sinceMs: number, moments: readonly number[]): Spread {
  const durations = moments.map((moment) => moment - sinceMs);
  return { ...percentiles(durations), min: Math.min(...durations), max: Math.max(...durations) };
}

/** Returns the median round, ranked by its slowest agent. */
export function middle(rounds: readonly Spread[]): Spread {
  const sorted = [...rounds].sort((a, b) => a.max - b.max);
  return sorted[Math.floor(sorted.length / 2)] ?? { min: 0, p50: 0, p99: 0, max: 0 };
}
