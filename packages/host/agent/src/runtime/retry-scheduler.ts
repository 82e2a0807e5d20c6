import type { Clock } from "@ringwall/actor";
import type { DeferredOperation } from "@ringwall/host-table";

/** Linux answers one probe for a socket in 500 ms, so an earlier retry of a reset would be in vain. */
export const FIRST_RETRY_MS = 500;
export const LONGEST_RETRY_MS = 30_000;
/** With this growth, the wait after a fault has ended is at most a quarter of the fault's length. */
const GROWTH = 1.25;

export interface RetrySchedulerDeps {
  readonly clock: Pick<Clock, "after">;
  readonly operations: readonly DeferredOperation[];
  /** Runs a retry while nothing else uses the backend, and then reports its problems. Never rejects. */
  readonly run: (retry: () => Promise<void>) => Promise<void>;
}

/** An operation that has work left. */
interface Retry {
  readonly cause: string;
  /** Undefined once the timer has fired. */
  cancel: (() => void) | undefined;
}

/**
 * Repeats a backend's deferred operations until they succeed. Each has its own exponential backoff, so a
 * lasting failure costs little, and does not delay the retry of another.
 */
export class RetryScheduler {
  readonly #deps: RetrySchedulerDeps;
  readonly #retries = new Map<DeferredOperation, Retry>();
  #isStopped = false;

  constructor(deps: RetrySchedulerDeps) {
    this.#deps = deps;
  }

  /** Call it after each use of the backend. A failure with a new cause starts at the shortest delay. */
  review(): void {
    for (const operation of this.#deps.operations) {
      const retry = this.#retries.get(operation);
      const isRunning = retry !== undefined && retry.cancel === undefined;
      if (!isRunning && retry?.cause !== operation.pending)
        this.#schedule(operation, FIRST_RETRY_MS);
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const { cancel } of this.#retries.values()) cancel?.();
  }

  #schedule(operation: DeferredOperation, delayMs: number): void {
    this.#retries.get(operation)?.cancel?.();
    this.#retries.delete(operation);
    const cause = operation.pending;
    if (cause === undefined || this.#isStopped) return;
    const retry: Retry = {
      cause,
      cancel: this.#deps.clock.after(delayMs, () => {
        retry.cancel = undefined;
        void this.#retry(operation, cause, delayMs);
      }),
    };
    this.#retries.set(operation, retry);
  }

  async #retry(operation: DeferredOperation, cause: string, delayMs: number): Promise<void> {
    let nextMs = Math.min(LONGEST_RETRY_MS, Math.round(delayMs * GROWTH));
    await this.#deps.run(async () => {
      // Other work may have used the backend while this retry waited for it.
      if (operation.pending !== cause) nextMs = FIRST_RETRY_MS;
      if (operation.pending !== undefined && !this.#isStopped) await operation.retry();
    });
    this.#schedule(operation, nextMs);
  }
}
