import type { ChangeWidth } from "@ringwall/engine";

/** A changed set of this size (about 2,000 peers), or with this many users, earns a full rest. */
const WIDE_BYTES = 25_000;
const WIDE_WORKLOADS = 500;

/** A change up to this fraction of the widths above earns no rest. */
const NARROW_SHARE = 0.2;

/**
 * Limits the rate of wide renders. A change to one member stores the whole set again and gives each
 * of its users a version, so ten changes in one render cost no more than one.
 *
 * It is a leaky bucket with room for one full rest. Two wide renders in a row, such as the removal
 * and the replacement of a pod, are therefore not delayed.
 */
export class Throttle {
  readonly #restMs: number;
  /** Monotonic time at which the bucket is empty. */
  #emptyAtMs = Number.NEGATIVE_INFINITY;

  constructor(restMs: number) {
    this.#restMs = restMs;
  }

  /** Accounts for a render that began at `beganMs`. */
  charge({ bytes, workloads }: ChangeWidth, beganMs: number): void {
    const share = Math.min(1, Math.max(bytes / WIDE_BYTES, workloads / WIDE_WORKLOADS));
    if (share <= NARROW_SHARE) return;
    const emptyAtMs = Math.max(this.#emptyAtMs, beganMs) + share * this.#restMs;
    this.#emptyAtMs = Math.min(emptyAtMs, beganMs + 2 * this.#restMs);
  }

  /** Time until the next render may begin, at most one full rest. */
  waitMs(nowMs: number): number {
    return Math.max(0, Math.ceil(this.#emptyAtMs - this.#restMs - nowMs));
  }
}
