import { setTimeout as delay } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";
import { interruptedError } from "./interruption.ts";

/** Options of `createStartUpRetry`. */
export interface StartUpOptions {
  readonly signal: AbortSignal;
  /** Shows one line to the user. */
  readonly report: (text: string) => void;
  /** How long each step is retried. Default: forever, because a busy machine can take any time. */
  readonly timeoutMs?: number | undefined;
}

/**
 * Runs one start-up step. `what` completes "waiting for …". A request that timed out may have taken
 * effect, so `step` must be idempotent.
 */
export type StartUpRetry = <Result>(what: string, step: () => Promise<Result>) => Promise<Result>;

const FIRST_PAUSE_MS = 25;
const MAX_PAUSE_MS = 500;
/** An ordinary start takes less, and reports no wait. */
const FIRST_REPORT_MS = 4_000;
const REPORT_INTERVAL_MS = 10_000;

/**
 * Returns a function that repeats a step while it fails with a transport error, and reports what it
 * waits for. Any other error is a refusal, and is thrown at once.
 */
export function createStartUpRetry(options: StartUpOptions): StartUpRetry {
  const { signal, report, timeoutMs = Number.POSITIVE_INFINITY } = options;
  return async (what, step) => {
    const startMs = performance.now();
    let reportAtMs = FIRST_REPORT_MS;
    for (let attempt = 0; !signal.aborted; attempt += 1) {
      try {
        return await step();
      } catch (error) {
        const waitedMs = performance.now() - startMs;
        const isTransient = error instanceof OperatorError && error.code === "transport";
        if (!isTransient || waitedMs >= timeoutMs) throw error;
        if (waitedMs >= reportAtMs) {
          report(`waiting for ${what}: ${error.message}`);
          reportAtMs = waitedMs + REPORT_INTERVAL_MS;
        }
      }
      const pauseMs = Math.min(FIRST_PAUSE_MS * 2 ** attempt, MAX_PAUSE_MS);
      await delay(pauseMs, undefined, { signal }).catch(() => undefined);
    }
    throw interruptedError();
  };
}
