import type { DeadlineClock } from "@ringwall/rendered";

/** Trusts the host's wall clock, and reports none of its steps. */
export const SYSTEM_CLOCK: DeadlineClock = {
  read: () => {
    const nowMs = Date.now();
    return { earliestMs: nowMs, latestMs: nowMs };
  },
  watch: () => () => {},
};
