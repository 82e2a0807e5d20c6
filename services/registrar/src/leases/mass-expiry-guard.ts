/** The sliding window over which lapses are counted. */
export const WINDOW_MS = 60_000;

/** Up to this many lapses never trigger a freeze. */
const COUNT_FLOOR = 2;

/** Lapses trigger a freeze above this fraction of the workloads present at the window's start. */
const SHARE = 0.3;

interface Sample {
  readonly atMs: number;
  readonly count: number;
}

/**
 * A circuit breaker for mass expiry. Trips when more than 2 leases, and more than 30 % of the
 * workloads present at the window's start, lapse within the window. Imminent lapses count too, so
 * that it trips before the first workload is lost.
 */
export class MassExpiryGuard {
  #lapses: Sample[] = [];
  #population: Sample[] = [];
  #frozenSinceMs: number | undefined;

  /** Monotonic time of the freeze; undefined if there is none. */
  get frozenSinceMs(): number | undefined {
    return this.#frozenSinceMs;
  }

  get frozen(): boolean {
    return this.#frozenSinceMs !== undefined;
  }

  /**
   * Evaluates one tick and returns the state change. `due` counts the leases that would lapse now,
   * `near` those that would lapse now or within the window, and `population` those not yet lapsed.
   * A freeze starts only when some lease is due.
   */
  evaluate(
    nowMs: number,
    { due, near, population }: { due: number; near: number; population: number },
  ): "froze" | "thawed" | "same" {
    this.#pruneSamples(nowMs);
    this.#population.push({ atMs: nowMs, count: population });
    const lapses = near + this.#lapses.reduce((sum, { count }) => sum + count, 0);
    const atStart = this.#population[0]?.count ?? population;
    const mass = lapses > COUNT_FLOOR && lapses > SHARE * atStart && (this.frozen || due > 0);
    if (mass === this.frozen) return "same";
    this.#frozenSinceMs = mass ? nowMs : undefined;
    return mass ? "froze" : "thawed";
  }

  /** Records lapses that were allowed to happen. */
  recordLapses(nowMs: number, count: number): void {
    if (count > 0) this.#lapses.push({ atMs: nowMs, count });
  }

  /** Clears all state. Call when all leases restart. */
  reset(): void {
    this.#lapses = [];
    this.#population = [];
    this.#frozenSinceMs = undefined;
  }

  #pruneSamples(nowMs: number): void {
    const recent = ({ atMs }: Sample) => nowMs - atMs <= WINDOW_MS;
    this.#lapses = this.#lapses.filter(recent);
    this.#population = this.#population.filter(recent);
  }
}
