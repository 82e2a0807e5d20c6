import type { Revision } from "./nftables-monitor.ts";

/** An unchanged table is still listed after this many checks, in case the kernel omits an event. */
const MAX_SKIPS_UNCHANGED = 120;
/** Only a listing reveals a wrong update, so every tenth check lists a changed table: five minutes. */
const MAX_SKIPS_CHANGED = 9;

/** The time since the start of a listing. */
interface Period {
  readonly listener: symbol;
  /** The count that the monitor must report if it has seen only expected transactions. */
  transactions: number;
  maxSkips: number;
  skips: number;
}

/**
 * Decides which drift checks list the table. A check needs no listing if the last one matched, and
 * one unbroken monitor has since counted exactly the transactions that the driver has recorded here.
 */
export class ListingSchedule {
  #period: Period | undefined;

  /** Makes the next check list the table. */
  reset(): void {
    this.#period = undefined;
  }

  /** Records a successful update that changed only elements. */
  recordElementUpdate(transactions: number): void {
    if (this.#period === undefined) return;
    this.#period.transactions += transactions;
    this.#period.maxSkips = MAX_SKIPS_CHANGED;
  }

  /** Records a successful transaction that left the table as it was. */
  recordBarrier(): void {
    if (this.#period !== undefined) this.#period.transactions += 1;
  }

  /**
   * Returns true if the check has to list the table. Call `reset` if that listing fails or differs.
   * No update may come between `revision` and this call, because it would be counted twice or never.
   */
  beginCheck(revision: Revision | undefined): boolean {
    const period = this.#period;
    if (
      period !== undefined &&
      period.listener === revision?.listener &&
      period.transactions === revision.transactions &&
      period.skips < period.maxSkips
    ) {
      period.skips += 1;
      return false;
    }
    this.#period = revision && { ...revision, maxSkips: MAX_SKIPS_UNCHANGED, skips: 0 };
    return true;
  }
}
