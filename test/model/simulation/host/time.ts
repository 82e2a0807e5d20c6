// Replaces Node's clock and timers in the agent's code.
import { nowMs } from "./now.ts";

export const performance = { now: nowMs };

/** Never fires. The agent uses it only for nft timeouts, which the simulated nft never reaches. */
export function setTimeout(): { unref(): void } {
  return { unref: () => undefined };
}

export function clearTimeout(): void {
  // No timer was scheduled.
}
