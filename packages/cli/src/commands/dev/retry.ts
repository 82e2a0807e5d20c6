import { setTimeout as delay } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";

const RETRY_TIMEOUT_MS = 20_000;
const RETRY_MS = 100;

/**
 * Retries `work` on transport errors for up to 20 s, to wait for services that are still starting.
 * `work` must be idempotent.
 */
export async function withRetry<Result>(work: () => Promise<Result>): Promise<Result> {
  const until = performance.now() + RETRY_TIMEOUT_MS;
  for (;;) {
    try {
      return await work();
    } catch (error) {
      const isTransient = error instanceof OperatorError && error.code === "transport";
      if (!isTransient || performance.now() > until) throw error;
      await delay(RETRY_MS);
    }
  }
}
