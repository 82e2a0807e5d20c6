import type { RecordPosition } from "@ringwall/streams";

/** Number of records whose times are kept. */
const RECORDS_KEPT = 65_536;

/**
 * The recent records that the gateway has read of VERSIONS. A stream that was recreated or rolled back
 * reuses sequences, so only a sequence together with its record's time names a point in one history.
 */
export class ReadRecords {
  readonly #times = new Float64Array(RECORDS_KEPT).fill(Number.NaN);
  #last: RecordPosition = { sequence: 0, timeUnixMs: 0 };
  #isComplete = true;

  get last(): RecordPosition {
    return this.#last;
  }

  /** False if a record was unreadable, so that another gateway may know heads that this one lacks. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  add({ sequence, timeUnixMs }: RecordPosition, isReadable: boolean): void {
    this.#last = { sequence, timeUnixMs: Math.trunc(timeUnixMs) };
    this.#times[sequence % RECORDS_KEPT] = this.#last.timeUnixMs;
    this.#isComplete &&= isReadable;
  }

  /** False also for a record that is too old to be kept. */
  has({ sequence, timeUnixMs }: RecordPosition): boolean {
    const age = this.#last.sequence - sequence;
    return age >= 0 && age < RECORDS_KEPT && this.#times[sequence % RECORDS_KEPT] === timeUnixMs;
  }

  clear(): void {
    this.#times.fill(Number.NaN);
    this.#last = { sequence: 0, timeUnixMs: 0 };
    this.#isComplete = true;
  }
}
