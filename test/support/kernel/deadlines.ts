/** Deadlines for tests, which never change the machine's clock. */
import { setTimeout as sleep } from "node:timers/promises";
import type { DeadlineClock, TimeBounds } from "@ringwall/rendered";

/** The clock of an agent that knows the true time to be `aheadMs` later than the host's. */
export class ShiftedClock implements DeadlineClock {
  aheadMs = 0;
  isLost = false;
  readonly #watchers = new Set<() => void>();

  read(): TimeBounds {
    const nowMs = Date.now() + this.aheadMs;
    return { earliestMs: nowMs, latestMs: this.isLost ? Number.POSITIVE_INFINITY : nowMs };
  }

  watch(changed: () => void): () => void {
    this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  }

  /** Changes the clock, and tells its watchers. */
  jump(change: Partial<Pick<ShiftedClock, "aheadMs" | "isLost">>): void {
    Object.assign(this, change);
    for (const changed of this.#watchers) changed();
  }
}

/** Returns the Unix time that is at least this many seconds from now. */
export function inSeconds(seconds: number): number {
  return Math.ceil(Date.now() / 1000) + seconds;
}

/** Runs `work`, and returns its deadline. If a slow machine misses that, it runs again with twice the time. */
export async function beforeDeadline(
  seconds: number,
  work: (expiresUnixS: number) => Promise<unknown>,
): Promise<number> {
  for (let leadS = seconds; ; leadS *= 2) {
    const expiresUnixS = inSeconds(leadS);
    const isInTime = () => Date.now() < expiresUnixS * 1000;
    await work(expiresUnixS).catch((thrown: unknown) => {
      if (isInTime() || leadS > 4 * seconds) throw thrown;
    });
    if (isInTime()) return expiresUnixS;
  }
}

/** Waits until the wall clock has passed a Unix time. */
export async function untilPast(unixS: number): Promise<void> {
  while (Date.now() <= unixS * 1000) await sleep(unixS * 1000 - Date.now() + 1);
}
