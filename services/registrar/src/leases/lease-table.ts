/** How far a workload's lease has lapsed. */
export type LeaseStage = "live" | "stale" | "expired";

/** One workload's lease. */
export interface Lease {
  /** Monotonic time of the last heartbeat, or of the grant. */
  readonly lastSeenMs: number;
  readonly stage: LeaseStage;
}

/** Leases ordered by last heartbeat, so that finding the silent ones does not scan the rest. */
export class LeaseTable {
  readonly #leases = new Map<string, Lease>();
  readonly #expired = new Set<string>();
  #stale = 0;

  get size(): number {
    return this.#leases.size + this.#expired.size;
  }

  /** Returns the number of leases in a stage. */
  count(stage: LeaseStage): number {
    if (stage === "expired") return this.#expired.size;
    return stage === "stale" ? this.#stale : this.#leases.size - this.#stale;
  }

  /** Stage of a workload's lease; undefined if it has none. */
  stage(id: string): LeaseStage | undefined {
    return this.#expired.has(id) ? "expired" : this.#leases.get(id)?.stage;
  }

  /** Restarts a lease in the given stage. */
  grant(id: string, stage: LeaseStage, nowMs: number): void {
    this.drop(id);
    if (stage === "stale") this.#stale += 1;
    if (stage === "expired") {
      this.#expired.add(id);
    } else {
      this.#leases.set(id, { lastSeenMs: nowMs, stage });
    }
  }

  /** Records a heartbeat: the lease becomes live and restarts. */
  renew(id: string, nowMs: number): void {
    this.grant(id, "live", nowMs);
  }

  /** Moves a lease to a later stage. */
  lapse(id: string, stage: "stale" | "expired"): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    if (stage === "expired") {
      this.grant(id, stage, lease.lastSeenMs);
    } else {
      if (lease.stage === "live") this.#stale += 1;
      this.#leases.set(id, { ...lease, stage });
    }
  }

  drop(id: string): void {
    if (this.#leases.get(id)?.stage === "stale") this.#stale -= 1;
    this.#leases.delete(id);
    this.#expired.delete(id);
  }

  clear(): void {
    this.#leases.clear();
    this.#expired.clear();
    this.#stale = 0;
  }

  /** Leases that have not expired and were silent for longer than `silenceMs`, longest first. */
  *silent(nowMs: number, silenceMs: number): IterableIterator<readonly [string, Lease]> {
    for (const entry of this.#leases) {
      if (nowMs - entry[1].lastSeenMs <= silenceMs) return;
      yield entry;
    }
  }

  /** Caps every lease's elapsed silence at `silenceMs`. With 0, all leases restart. */
  capSilence(nowMs: number, silenceMs: number): void {
    const lastSeenMs = nowMs - silenceMs;
    for (const [id, lease] of this.silent(nowMs, silenceMs)) {
      this.#leases.set(id, { ...lease, lastSeenMs });
    }
  }
}
