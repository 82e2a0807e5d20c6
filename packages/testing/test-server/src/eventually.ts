import { inspect } from "node:util";

const FIRST_PAUSE_MS = 10;
const MAX_PAUSE_MS = 250;

/**
 * Polls with backoff until a condition holds. On timeout, throws with `what` and the last value. The
 * deadline only stops a hanging test: assert timing in virtual time, where machine load has no effect.
 */
export async function eventually<T>(
  what: string,
  look: () => T | Promise<T>,
  holds: (value: T) => boolean = Boolean,
  deadlineMs = 60_000,
): Promise<T> {
  const until = Date.now() + deadlineMs;
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(pauseMs * 1.3, MAX_PAUSE_MS)) {
    const value = await look();
    if (holds(value)) return value;
    if (Date.now() > until) {
      const last = typeof value === "string" ? value : inspect(value, { depth: 4 });
      throw new Error(`${what} did not happen within ${deadlineMs} ms; last: ${last}`);
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}
