import { setTimeout as delay } from "node:timers/promises";
import { messageOf, OperatorError } from "@ringwall/basics";
import { isDenied } from "@ringwall/bus/store";

/** How long NATS may be unavailable or make no progress. Enough for a cluster to start. */
export const PATIENCE_MS = 120_000;
const RETRY_MS = 250;

/** The caller's control over a backup or a restore. */
export interface Job {
  readonly signal: AbortSignal;
  /** Called often, with the current step and, if it is known, the finished fraction of that step. */
  readonly progress: (step: string, fraction?: number) => void;
}

/** Repeats an idempotent request while NATS cannot serve it. Denials and OperatorErrors are final. */
export async function withRetry<T>(job: Job, request: () => Promise<T>): Promise<T> {
  const deadlineMs = performance.now() + PATIENCE_MS;
  for (;;) {
    job.signal.throwIfAborted();
    try {
      return await request();
    } catch (error) {
      if (error instanceof OperatorError || isDenied(error) || performance.now() > deadlineMs)
        throw error;
      job.progress(`waiting for NATS (${messageOf(error)})`);
      await delay(RETRY_MS);
    }
  }
}

/** Converts the failure of a job. `hint` says what state the job left behind. */
export function jobFailure(job: Job, error: unknown, hint: string): OperatorError {
  if (job.signal.aborted) return new OperatorError("interrupted", "interrupted", { hint });
  if (error instanceof OperatorError)
    return new OperatorError(error.code, error.message, { hint, ...error.details });
  if (isDenied(error)) return notAdmin();
  return new OperatorError("transport", `NATS: ${messageOf(error)}`, { hint });
}

/** Returns the error for credentials that may not use every stream. */
export function notAdmin(): OperatorError {
  return new OperatorError("denied", "your role may not back up or restore the store", {
    hint: "use an admin's credentials; for a backup, the keys folder `backup` is enough",
  });
}
