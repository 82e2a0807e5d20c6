import type { StoredRecord } from "@ringwall/actor";
import { DAY_S, FlowTable } from "@ringwall/analysis";
import { FLOW_DAYS, readFlowRecord } from "@ringwall/streams";
import type { FlowContext } from "../context.ts";

/** Above this share of a limit, older pages may have been purged. */
const NEARLY_FULL = 0.9;

/** A page's position in FLOWS and its stored size. */
interface PagePosition {
  readonly workload: string;
  readonly day: number;
  /** The start of a guest's run; 0 for other workloads. */
  readonly runS: number;
  readonly hasEnded: boolean;
  /** When it was stored, in Unix seconds. */
  readonly storedS: number;
  readonly sequence: number;
  readonly bytes: number;
}

/** The in-memory copy of the FLOWS stream. Every instance reads all of it. */
export class FlowLog {
  readonly tables = { inbound: new FlowTable("inbound"), outbound: new FlowTable("outbound") };
  readonly #context: FlowContext;
  readonly #caughtUp: () => void;
  /** By subject, in the order of their sequences. */
  readonly #positions = new Map<string, PagePosition>();
  #bytes = 0;
  /** No page is of an earlier day. */
  #firstDay = Infinity;
  #guestPagesRead = 0;
  #isCurrent = false;

  constructor(context: FlowContext, caughtUp: () => void) {
    this.#context = context;
    this.#caughtUp = caughtUp;
  }

  /** True once the records that existed at startup have been read. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  /** Bytes of all pages. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The number of guests' pages read so far. It never decreases. */
  get guestPagesRead(): number {
    return this.#guestPagesRead;
  }

  /** Starts reading FLOWS. */
  start(): void {
    const { names, tasks } = this.#context;
    tasks.keepFollowing(
      { stream: "FLOWS", filters: [names.flows], from: "last-per-subject" },
      {
        record: (record) => this.#applyRecord(record),
        caughtUp: () => {
          this.#isCurrent = true;
          this.#caughtUp();
        },
        lost: () => {
          for (const table of Object.values(this.tables)) table.clear();
          this.#positions.clear();
          this.#bytes = 0;
        },
      },
    );
  }

  /** Returns the sequence below which to purge so that FLOWS fits in `mostBytes`. 0 if it fits. */
  purgeBoundary(mostBytes: number): number {
    let excess = this.#bytes - mostBytes;
    if (excess <= 0) return 0;
    for (const { bytes, sequence } of this.#positions.values()) {
      excess -= bytes;
      if (excess <= 0) return sequence + 1;
    }
    return 0;
  }

  /** Evicts pages that the stream has dropped: those below its first sequence, or expired. */
  evict(firstSequence: number): void {
    const { wallMs } = this.#context.moment();
    const oldest = Math.floor(wallMs / 1_000 / DAY_S) - FLOW_DAYS;
    for (const [subject, place] of this.#positions) {
      if (place.sequence < firstSequence || place.day < oldest) this.remove(subject);
      else if (this.#firstDay >= oldest) break;
    }
    this.#firstDay = Math.max(this.#firstDay, oldest);
  }

  /** Removes a page from memory. */
  remove(subject: string): void {
    const place = this.#positions.get(subject);
    if (place === undefined) return;
    this.#positions.delete(subject);
    this.#bytes -= place.bytes;
    const { workload, day, runS } = place;
    for (const table of Object.values(this.tables)) table.remove(workload, day, runS);
  }

  /** Returns the pages of guests that have ended or were deleted, by subject, oldest first. */
  formerGuestPages(isRegistered: (workload: string) => boolean): readonly [string, PagePosition][] {
    return [...this.#positions].filter(
      ([, page]) => page.runS !== 0 && (page.hasEnded || !isRegistered(page.workload)),
    );
  }

  /**
   * Returns the Unix second before which former guests' pages may have been purged, or 0. Unlike a
   * registered workload's missing page, such a page leaves no trace.
   */
  purgedBeforeS(isRegistered: (workload: string) => boolean): number {
    const { flowBytes, flowGuestRecords } = this.#context.options;
    const former = this.formerGuestPages(isRegistered);
    if (former.length > flowGuestRecords * NEARLY_FULL) return former[0]?.[1].storedS ?? 0;
    if (this.#bytes <= flowBytes * NEARLY_FULL) return 0;
    return [...this.#positions.values()].reduce(
      (min, { storedS }) => Math.min(min, storedS),
      Infinity,
    );
  }

  #applyRecord(stored: StoredRecord): void {
    const { outbox } = this.#context;
    const { subject, sequence } = stored;
    const record = readFlowRecord(stored);
    const page = record?.page;
    if (record === undefined || page === undefined) {
      outbox.count("ringwall_flow_unreadable_total");
      return;
    }
    // The server also stores the subject and headers.
    const bytes = stored.payload.length + subject.length + 128;
    this.#bytes += bytes - (this.#positions.get(subject)?.bytes ?? 0);
    this.#firstDay = Math.min(this.#firstDay, page.day);
    if (page.run !== undefined) this.#guestPagesRead += 1;
    this.#positions.delete(subject);
    this.#positions.set(subject, {
      workload: record.workload,
      day: page.day,
      runS: Number(page.run?.sinceUnixS ?? 0n),
      hasEnded: (page.run?.endUnixS ?? 0n) !== 0n,
      storedS: Math.floor(stored.timeUnixMs / 1_000),
      sequence,
      bytes,
    });
    for (const table of Object.values(this.tables)) table.put(record);
  }
}
