import { CLOCK_SKEW_MS } from "@ringwall/streams";

/** Number of recent records that are checked. */
const LENGTH = 32;

/** The metadata of a record that a reader has delivered. */
export interface DeliveredRecord {
  readonly sequence: number;
  readonly subject: string;
  /** The time at which the record was stored. */
  readonly unixMs: number;
  /** True if the record has a TTL, as a delete marker or a lease does. */
  readonly expires: boolean;
}

/** The stream lookups needed to verify a trail. */
interface StreamLookups {
  /**
   * Returns when the message at a sequence was stored, in Unix milliseconds, or undefined if
   * absent.
   */
  timeAt(sequence: number): Promise<number | undefined>;
  /** Returns the sequence of a subject's last message, or undefined if there is none. */
  lastOf(subject: string): Promise<number | undefined>;
}

/**
 * Remembers a reader's last delivered records in order to detect a stream rollback. Sequence
 * numbers are not enough: a restored stream may have grown past the reader's position again, with
 * different records.
 */
export class RollbackDetector {
  #records: DeliveredRecord[] = [];

  add(mark: DeliveredRecord): void {
    this.#records.push(mark);
    if (this.#records.length > 2 * LENGTH) this.#records = this.#records.slice(-LENGTH);
  }

  /**
   * True if the last delivered record was stored later than `unixMs`, allowing for clock skew.
   * Timestamps grow within a stream, so an older next record must come from a different stream.
   * This catches a replacement even if none of the remembered records is left to compare.
   */
  isLaterThan(unixMs: number): boolean {
    return (this.#records.at(-1)?.unixMs ?? 0) > unixMs + CLOCK_SKEW_MS;
  }

  /**
   * Checks the remembered records, newest first, until one is found unchanged in the stream. A
   * missing record must have been trimmed, have expired, or have been replaced by one not yet read.
   * Returns a description of the mismatch, or undefined.
   */
  async check(store: StreamLookups, firstSequence: number): Promise<string | undefined> {
    const reached = this.#records.at(-1)?.sequence ?? 0;
    const replaced = new Set<string>();
    for (const mark of this.#records.slice(-LENGTH).reverse()) {
      if (mark.sequence < firstSequence) return undefined;
      const unixMs = await store.timeAt(mark.sequence);
      if (unixMs !== undefined) {
        return unixMs === mark.unixMs
          ? undefined
          : `message ${mark.sequence} has changed since it was read`;
      }
      if (!mark.expires && !replaced.has(mark.subject)) {
        const last = await store.lastOf(mark.subject);
        if (last === undefined || last <= reached) {
          return `message ${mark.sequence} is gone, and nothing has replaced it`;
        }
      }
      replaced.add(mark.subject);
    }
    return undefined;
  }
}
