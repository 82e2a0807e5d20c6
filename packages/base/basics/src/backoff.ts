/** Returns the delay before retry number `attempt`, from 0. It doubles each time, up to `maxMs`. */
export function backoffMs(attempt: number, firstMs: number, maxMs: number): number {
  return Math.min(maxMs, firstMs * 2 ** attempt);
}

/** Counts the retries of one job, and gives the delay before each. */
export class Backoff {
  readonly #firstMs: number;
  readonly #maxMs: number;
  #attempt = 0;

  constructor(firstMs: number, maxMs: number) {
    this.#firstMs = firstMs;
    this.#maxMs = maxMs;
  }

  nextMs(): number {
    return backoffMs(this.#attempt++, this.#firstMs, this.#maxMs);
  }

  /** Starts again with the shortest delay. */
  reset(): void {
    this.#attempt = 0;
  }
}
