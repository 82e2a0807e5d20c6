import { setTimeout as delay } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";

const DAY_MS = 86_400_000;
const FIRST_RETRY_MS = 2000;
const MAX_RETRY_MS = 600_000;
/** Timers stand still while a machine is suspended, so the clock is read this often. */
const POLL_MS = 60_000;

/** Options of `repeatDaily`. */
export interface DailyOptions {
  readonly signal: AbortSignal;
  /** Called with each failure that differs from the one before it. */
  readonly onFailure: (error: OperatorError) => void;
  /** Default: a timer that ends early on `signal`. */
  readonly pause?: (ms: number) => Promise<unknown>;
}

/** Runs `work` now and every 24 hours, until `signal` aborts. Retries after an OperatorError. */
export async function repeatDaily(work: () => Promise<void>, options: DailyOptions): Promise<void> {
  const { signal, onFailure } = options;
  const { pause = (ms) => delay(ms, undefined, { signal }).catch(() => undefined) } = options;
  let failures = 0;
  let lastFailure = "";
  while (!signal.aborted) {
    const startMs = Date.now();
    try {
      await work();
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof OperatorError)) throw error;
      if (error.message !== lastFailure) onFailure(error);
      lastFailure = error.message;
      await pause(Math.min(FIRST_RETRY_MS * 2 ** failures, MAX_RETRY_MS));
      failures += 1;
      continue;
    }
    failures = 0;
    lastFailure = "";
    // A clock that is set far back must not postpone the next backup.
    while (!signal.aborted && Math.abs(Date.now() - startMs) < DAY_MS) await pause(POLL_MS);
  }
}
