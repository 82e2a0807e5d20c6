/**
 * Kernel work that follows a load, such as resetting connections. Its failure does not undo the load. The
 * backend reports it as a problem, and the agent's `RetryScheduler` repeats the work.
 */
export interface DeferredOperation {
  /** Why work is left. Undefined if none is. */
  readonly pending: string | undefined;
  /** Tries that work again, and nothing else. It must not overlap with other calls of its backend. */
  retry(): Promise<void>;
}

export function deferredOperation(
  pending: () => string | undefined,
  retry: () => Promise<void>,
): DeferredOperation {
  return {
    get pending() {
      return pending();
    },
    retry,
  };
}
