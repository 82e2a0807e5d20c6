import { backoffMs } from "@ringwall/basics";

const BASE_MS = 1000;
const CAP_MS = 15_000;
const FLOOR_MS = 250;

/** A session that lasts this long resets the Hello backoff. */
export const HEALTHY_MS = 60_000;

/** Returns the delay before the next Hello of an agent that is asked to hurry. All gateways may ask at once. */
export function hurriedDelayMs(sinceHelloMs: number): number {
  return Math.ceil(Math.max(1, FLOOR_MS - sinceHelloMs));
}

/** Returns a random delay of up to 1 s before the first Hello, to avoid a thundering herd. */
export function firstDelayMs(random: () => number): number {
  return Math.ceil(random() * BASE_MS);
}

/**
 * Returns the delay before Hello number `attempt` (from 0) is repeated: exponential backoff with
 * full jitter, up to 1 s at first, capped at 15 s and never below 250 ms.
 */
export function helloDelayMs(attempt: number, random: () => number): number {
  const range = backoffMs(attempt, BASE_MS, CAP_MS);
  return Math.max(FLOOR_MS, Math.ceil(random() * range));
}
