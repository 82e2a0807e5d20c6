import { attempt, EffectFailed, pause, readLast, type Task, yieldToMailbox } from "@ringwall/actor";
import { append, purgeHeaders } from "@ringwall/streams";
import type { WorkloadStatus } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { PAGE_SIZE, PURGE_MARKER_TTL, STATUS_REFRESH_MS } from "../limits.ts";
import type { Member } from "../session/session.ts";
import { encodePage } from "./rows.ts";

/** Interval of write rounds. A change waits at least this long, to be written with its outcome. */
const ROUND_MS = 250;

/** Maximum number of changed rows per round, and also of rows that are copied from old pages. */
const ROWS_PER_ROUND = 12 * PAGE_SIZE;

/** Maximum number of pages deleted per round. */
const PURGES_PER_ROUND = 256;

/** What a page costs besides its rows, measured in rows. Bounds the number of tiny pages. */
const PAGE_WEIGHT = 8;

interface LogPage {
  readonly position: number;
  /** The guests that had a row or a removal on the page when it was created. */
  readonly guests: readonly string[];
  /** Number of listed guests whose latest row is on this page. */
  current: number;
}

interface GuestLogDeps {
  readonly context: GatewayContext;
  readonly rowOf: (member: Member) => WorkloadStatus;
  /** Returns a guest that this gateway lists. */
  readonly guest: (workload: string) => Member | undefined;
}

/**
 * Writes this gateway's guests to STATUS as a log of pages, each with only the guests that changed.
 * Once the log is twice as large as its current rows, those of the oldest pages are copied to its end.
 * Only the oldest page is ever deleted, so a removal outlasts the rows that it cancels.
 */
export class GuestLog {
  readonly #deps: GuestLogDeps;
  /** By position, oldest first. */
  readonly #pages = new Map<number, LogPage>();
  readonly #latest = new Map<string, LogPage>();
  /** The monotonic time of each guest's first unwritten change, oldest first. */
  readonly #changed = new Map<string, number>();
  readonly #unstored = new Set<LogPage>();
  /** Positions of the pages to delete. */
  readonly #obsolete = new Set<number>();
  #weight = 0;
  #lastPosition = 0;
  /** The pages up to this position may be missing from STATUS. */
  #lostUpTo = 0;
  #inFlight = 0;
  #isRunning = false;
  #storedBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(deps: GuestLogDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#deps.context.tasks.start(this.#verify());
  }

  /** STATUS has every change from before this monotonic time. */
  get storedBeforeMs(): number {
    const isStored = this.#changed.size + this.#unstored.size === 0;
    return isStored ? Number.POSITIVE_INFINITY : this.#storedBeforeMs;
  }

  /** Notes that a guest was added, changed or removed. */
  touch(workload: string): void {
    if (this.#changed.has(workload)) return;
    this.#changed.set(workload, this.#deps.context.moment().monotonicMs);
    this.#wake();
  }

  /** Writes every guest again, after STATUS was lost. */
  rewrite(): void {
    this.#lostUpTo = this.#lastPosition;
    this.#wake();
  }

  /** Takes note of a page in STATUS under this gateway's name, which an earlier run may have left. */
  noteStored(position: number): void {
    if (!this.#pages.has(position)) {
      this.#obsolete.add(position);
      this.#wake();
    }
    if (position <= this.#lastPosition) return;
    // Readers rank that page above all of ours.
    this.#lastPosition = position;
    this.rewrite();
  }

  /** Starts the write rounds, which go on until one finds nothing to do. */
  #wake(): void {
    if (!this.#isRunning) this.#deps.context.tasks.start(this.#run());
  }

  *#run(): Task<void> {
    const { tasks, moment } = this.#deps.context;
    this.#isRunning = true;
    for (;;) {
      yield* pause(ROUND_MS);
      if (this.#inFlight > 0) continue;
      if (this.#unstored.size === 0) this.#planRound(moment().monotonicMs);
      const work = this.#changed.size + this.#unstored.size + this.#obsolete.size;
      if (work === 0) break;
      for (const position of [...this.#obsolete].slice(0, PURGES_PER_ROUND)) {
        tasks.start(this.#purge(position));
      }
      for (const page of [...this.#unstored]) {
        tasks.start(this.#write(page));
        yield* yieldToMailbox();
      }
    }
    this.#isRunning = false;
  }

  /** Decides which pages to delete and to add. Every earlier page must be stored. */
  #planRound(nowMs: number): void {
    const [oldestChangeMs = nowMs] = this.#changed.values();
    this.#storedBeforeMs = oldestChangeMs;
    for (const page of this.#pages.values()) {
      if (page.current > 0) break;
      this.#pages.delete(page.position);
      this.#weight -= weightOf(page);
      this.#obsolete.add(page.position);
    }
    const due = this.#rowsToCopy();
    const limit = due.size + (nowMs - oldestChangeMs >= ROUND_MS ? ROWS_PER_ROUND : 0);
    for (const workload of this.#changed.keys()) {
      if (due.size >= limit) break;
      due.add(workload);
    }
    const guests = [...due];
    for (let at = 0; at < guests.length; at += PAGE_SIZE)
      this.#addPage(guests.slice(at, at + PAGE_SIZE));
  }

  #rowsToCopy(): Set<string> {
    const rows = new Set<string>();
    let excess = this.#weight - 2 * (this.#latest.size + PAGE_SIZE);
    for (const page of this.#pages.values()) {
      const isStale = page.position <= this.#lostUpTo;
      if (rows.size >= ROWS_PER_ROUND || (excess <= 0 && !isStale)) break;
      for (const workload of page.guests) {
        if (this.#latest.get(workload) === page) rows.add(workload);
      }
      excess -= weightOf(page) - page.current;
    }
    return rows;
  }

  #addPage(guests: readonly string[]): void {
    const { wallMs } = this.#deps.context.moment();
    // Positions follow the clock, so that they keep rising when a gateway restarts under its name.
    this.#lastPosition = Math.max(this.#lastPosition + 1, Math.trunc(wallMs));
    const page = { position: this.#lastPosition, guests, current: 0 };
    for (const workload of guests) {
      this.#changed.delete(workload);
      const former = this.#latest.get(workload);
      if (former !== undefined) former.current -= 1;
      if (this.#deps.guest(workload) === undefined) {
        this.#latest.delete(workload);
      } else {
        this.#latest.set(workload, page);
        page.current += 1;
      }
    }
    this.#pages.set(page.position, page);
    this.#unstored.add(page);
    this.#weight += weightOf(page);
  }

  *#write(page: LogPage): Task<void> {
    const { context, rowOf, guest } = this.#deps;
    const { names, instance } = context;
    const [logStart = 0] = this.#pages.keys();
    const rows = page.guests.flatMap((id) => guest(id) ?? []).map(rowOf);
    const removed = page.guests.filter((id) => guest(id) === undefined);
    const payload = encodePage(context, rows, { removed, logStart: BigInt(logStart) });
    const subject = names.guestStatus(instance, page.position);
    if (yield* this.#store(append({ stream: "STATUS", subject, payload, headers: {} })))
      this.#unstored.delete(page);
  }

  *#purge(position: number): Task<void> {
    const { names, instance } = this.#deps.context;
    const subject = names.guestStatus(instance, position);
    const marker = { payload: new Uint8Array(), headers: purgeHeaders(PURGE_MARKER_TTL) };
    if (yield* this.#store(append({ stream: "STATUS", subject, ...marker })))
      this.#obsolete.delete(position);
  }

  /** Returns false if the write failed. The next round then repeats it. */
  *#store(write: Task<number>): Task<boolean> {
    this.#inFlight += 1;
    const outcome = yield* attempt(write);
    this.#inFlight -= 1;
    return !(outcome instanceof EffectFailed);
  }

  /** Checks that the oldest page still exists, because readers do not notice a purge of the stream. */
  *#verify(): Task<never> {
    const { names, instance } = this.#deps.context;
    for (;;) {
      yield* pause(STATUS_REFRESH_MS);
      const [page] = this.#pages.values();
      if (page === undefined || this.#unstored.has(page)) continue;
      const stored = yield* attempt(readLast("STATUS", names.guestStatus(instance, page.position)));
      if (stored instanceof EffectFailed || !this.#pages.has(page.position)) continue;
      if ((stored?.payload.length ?? 0) === 0) this.rewrite();
    }
  }
}

function weightOf({ guests }: LogPage): number {
  return guests.length + PAGE_WEIGHT;
}
