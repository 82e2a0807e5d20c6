/** How far REGISTRY may lag behind the cluster while the registrar says that it follows it. */
const MAX_LAG_MS = 10_000;

/** The state of the adapter's two queues. Times are monotonic, and Infinity for an empty queue. */
export interface SyncSample {
  readonly nowMs: number;
  /** True if every kind is listed and watched, and no pod that is gone is still kept. */
  readonly isReading: boolean;
  /** Since when changes have waited to be translated and passed to the writer. */
  readonly untranslatedSinceMs: number;
  /** Since when the writer's oldest write has waited for its answer. */
  readonly unwrittenSinceMs: number;
}

/** Decides whether REGISTRY follows the cluster, by following one moment at a time through both queues. */
export class SyncProgress {
  #readingSinceMs: number | undefined;
  /** The changes before `changesMs` had all reached the writer by `queuedMs`. */
  #checkpoint: { readonly changesMs: number; readonly queuedMs: number } | undefined;
  /** All changes before this time are in REGISTRY. */
  #writtenMs = Number.NEGATIVE_INFINITY;

  /** Takes a periodic sample. Returns true if the lists are written, and later changes keep up. */
  update({ nowMs, isReading, untranslatedSinceMs, unwrittenSinceMs }: SyncSample): boolean {
    if (!isReading) {
      this.#readingSinceMs = undefined;
      return false;
    }
    this.#readingSinceMs ??= nowMs;
    if (this.#checkpoint === undefined || unwrittenSinceMs > this.#checkpoint.queuedMs) {
      this.#writtenMs = this.#checkpoint?.changesMs ?? this.#writtenMs;
      this.#checkpoint = { changesMs: Math.min(untranslatedSinceMs, nowMs), queuedMs: nowMs };
    }
    if (unwrittenSinceMs > nowMs) this.#writtenMs = this.#checkpoint.changesMs;
    return this.#writtenMs > this.#readingSinceMs && nowMs - this.#writtenMs <= MAX_LAG_MS;
  }
}
