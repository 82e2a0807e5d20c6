/** Interval at which an instance renews its lease. */
export const RENEW_MS = 2000;
/** An instance loses its slots if it has not renewed its lease for this long. */
export const SLOT_LEASE_MS = 6000;
/** An instance is probed if it has not renewed its lease for this long. */
const PROBE_AFTER_MS = RENEW_MS + 500;
/** An instance is forgotten after this long without a renewal. */
const FORGET_MS = 60_000;

/**
 * Tracks the liveness of a service's other instances from their lease renewals. An instance that is
 * late is probed with a request. "No responders" proves that its connection is closed, so its slots
 * are free before its lease expires. A frozen process keeps its connection and times out instead,
 * so its lease must expire.
 */
export class PeerLiveness {
  /** Each instance's last renewal, on this instance's monotonic clock. */
  readonly #renewedMs = new Map<string, number>();
  readonly #probing = new Set<string>();

  /** True if no other instance is known. */
  get isEmpty(): boolean {
    return this.#renewedMs.size === 0;
  }

  /** Returns the instances whose leases have not expired. */
  live(now: number): string[] {
    return [...this.#renewedMs].flatMap(([id, movedMs]) =>
      now - movedMs <= SLOT_LEASE_MS ? [id] : [],
    );
  }

  /** True if the instance's lease has not expired and no probe of it is outstanding. */
  isKnownAlive(instance: string, now: number): boolean {
    const movedMs = this.#renewedMs.get(instance) ?? Number.NEGATIVE_INFINITY;
    return now - movedMs <= SLOT_LEASE_MS && !this.#probing.has(instance);
  }

  /** Records a lease renewal. */
  recordRenewal(instance: string, now: number): void {
    this.#renewedMs.set(instance, now);
  }

  /** Records that an instance has deleted its key. */
  remove(instance: string): void {
    this.#renewedMs.delete(instance);
  }

  /**
   * Restarts all lease timers, after a period in which this instance could not observe renewals.
   */
  resetLeases(now: number): void {
    for (const id of this.#renewedMs.keys()) this.#renewedMs.set(id, now);
  }

  /** Forgets all instances, after OWNERS was lost. */
  clear(): void {
    this.#renewedMs.clear();
  }

  /**
   * Returns the instances to probe and marks them as being probed: the late ones, or with `all`
   * every one, since a key read at startup may be left over from a dead process.
   */
  startProbes(now: number, all: boolean): string[] {
    const doubtful: string[] = [];
    for (const [id, movedMs] of this.#renewedMs) {
      if (now - movedMs > FORGET_MS) {
        this.#renewedMs.delete(id);
      } else if ((all || now - movedMs > PROBE_AFTER_MS) && !this.#probing.has(id)) {
        this.#probing.add(id);
        doubtful.push(id);
      }
    }
    return doubtful;
  }

  /** Records a probe's result. Returns true if a tracked instance was removed as dead. */
  recordProbeResult(instance: string, isGone: boolean): boolean {
    this.#probing.delete(instance);
    return isGone && this.#renewedMs.delete(instance);
  }
}
