/** What a stream's leader reported when a reader started. */
export interface LeaderReading {
  /** The time on the leader's clock. */
  readonly unixMs: number;
  readonly lastSequence: number;
}

/**
 * Converts the times of a stream's records to this process's monotonic clock. It never reads the local
 * wall clock, which may be wrong. The leader's clock can step too, or another server can become the
 * leader, so a record also counts as no older than the last time at which the reader had nothing to read.
 */
export class RecordClock {
  readonly #leader: LeaderReading;
  readonly #readAtMs: number;
  #drainedAtMs: number;

  constructor(leader: LeaderReading, nowMs: number) {
    this.#leader = leader;
    this.#readAtMs = nowMs;
    this.#drainedAtMs = nowMs;
  }

  /** Notes that the reader has received every record so far. */
  noteDrained(nowMs: number): void {
    this.#drainedAtMs = nowMs;
  }

  /** Returns the monotonic time at which a record that arrives now was stored. */
  storedAtMs(sequence: number, unixMs: number, nowMs: number): number {
    const estimateMs = this.#readAtMs + unixMs - this.#leader.unixMs;
    if (sequence <= this.#leader.lastSequence) return Math.min(estimateMs, this.#readAtMs);
    return Math.min(Math.max(estimateMs, this.#drainedAtMs), nowMs);
  }
}
