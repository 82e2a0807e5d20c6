import type { Answer } from "./collect.ts";

/** A larger difference between two clocks is a fault. */
export const MAX_CLOCK_SKEW_MS = 5000;

/** Bounds on how far a clock is ahead of the local one. A slow answer widens them. */
export interface ClockOffset {
  readonly leastMs: number;
  readonly mostMs: number;
}

/** The local clock's offset from itself. */
export const LOCAL_CLOCK: ClockOffset = { leastMs: 0, mostMs: 0 };

/** Returns the offset of a clock that showed `unixMs` between a request and its answer. */
export function clockOffset(
  unixMs: number,
  { askedMs, answeredMs }: Omit<Answer<unknown>, "value">,
): ClockOffset {
  return { leastMs: unixMs - answeredMs, mostMs: unixMs - askedMs };
}

/** Returns how far `clock` is certainly ahead of `reference`; negative if it is behind. */
export function skewMs(clock: ClockOffset, reference: ClockOffset): number {
  return (
    Math.max(0, clock.leastMs - reference.mostMs) + Math.min(0, clock.mostMs - reference.leastMs)
  );
}

/** Returns the median of the servers' clocks. Of two middle ones, that nearer to the local clock. */
export function referenceClock(clocks: readonly ClockOffset[]): ClockOffset | undefined {
  const sorted = clocks.toSorted((a, b) => a.mostMs - b.mostMs);
  const middle = sorted.slice((sorted.length - 1) >> 1, (sorted.length >> 1) + 1);
  return middle.sort((a, b) => Math.abs(a.mostMs) - Math.abs(b.mostMs))[0];
}
