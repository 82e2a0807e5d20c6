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
  /** The record that the last check found unchanged. */
  #confirmed: DeliveredRecord | undefined;

  add(mark: DeliveredRecord): void {
    this.#records.push(mark);
    if (this.#records.length > 2 * LENGTH) this.#records = this.#records.slice(-LENGTH);
  }

  /**
   * True if a next record that was stored at `unixMs` may come from a different stream: it is older
   * than the last delivered one, which `check` could not find. A clock step has the same effect, so
   * this is only a reason to read the stream again.
   */
  isDoubtful(unixMs: number): boolean {
    const last = this.#records.at(-1);
    return last !== this.#confirmed && (last?.unixMs ?? 0) > unixMs + CLOCK_SKEW_MS;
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
      const isTrimmed = mark.sequence < firstSequence;
      const unixMs = isTrimmed ? undefined : await store.timeAt(mark.sequence);
      if (unixMs !== undefined) {
        if (unixMs !== mark.unixMs) return `message ${mark.sequence} has changed since it was read`;
        this.#confirmed = mark;
        return undefined;
      }
      if (mark === this.#confirmed) this.#confirmed = undefined;
      if (isTrimmed) return undefined;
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
