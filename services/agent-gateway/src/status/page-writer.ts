import {
  attempt,
  EffectFailed,
  pause,
  type Task,
  waitForSignal,
  yieldToMailbox,
} from "@ringwall/actor";
import { append, purgeHeaders } from "@ringwall/streams";
import type { WorkloadStatus } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { PAGE_SIZE, STATUS_REFRESH_MS } from "../limits.ts";
import type { Member } from "../session/session.ts";
import type { GuestLog } from "./guest-log.ts";
import { encodePage } from "./rows.ts";
import type { Listing } from "./session-status.ts";

/** Maximum number of page writes started in one step. */
const PAGES_PER_STEP = 2;

/** Debounce delay: a changed page is written once it has been unchanged for this long. */
const DEBOUNCE_MS = 250;

/** A page that keeps changing is written this long after its first change. */
const MAX_DELAY_MS = 2000;

/** Minimum interval between debounced writes of one page. */
const MIN_WRITE_INTERVAL_MS = 900;

/**
 * Maximum number of changed pages per `DEBOUNCE_MS` that are written before their refresh. In a large
 * fleet, churn keeps every page changed, and writing each at once would take a whole core.
 */
const EARLY_WRITES_PER_ROUND = 8;

/**
 * Lifetime of an empty page's delete marker, which nothing else removes once this gateway is gone.
 * A reader that misses the marker takes the page for a dead gateway's after the same time.
 */
const EMPTY_PAGE_TTL = "24h";

interface PageWriterDeps {
  readonly context: GatewayContext;
  readonly rowOf: (member: Member) => WorkloadStatus;
  readonly guestLog: Pick<GuestLog, "storedBeforeMs">;
  /** Called when a host was added, changed or removed. */
  readonly changed: (workload: string) => void;
}

/** One STATUS page: up to 256 members, and the timestamps that schedule its next write. */
class Page implements Listing {
  readonly index: number;
  readonly members = new Array<Member | undefined>(PAGE_SIZE).fill(undefined);
  readonly #deps: PageWriterDeps;
  readonly #signal: string;
  used = 0;
  isWriting = false;
  writtenMs = Number.NEGATIVE_INFINITY;
  /** Monotonic times of the first and the last change since the page was written. */
  #dirtyMs: number | undefined;
  #touchedMs = 0;

  /** `signal` is raised by the first change after a write. */
  constructor(index: number, deps: PageWriterDeps, signal: string) {
    this.#signal = signal;
    this.index = index;
    this.#deps = deps;
  }

  touch(workload: string): void {
    this.markDirty();
    this.#deps.changed(workload);
  }

  markDirty(): void {
    this.#touchedMs = this.#deps.context.moment().monotonicMs;
    if (this.#dirtyMs !== undefined) return;
    this.#dirtyMs = this.#touchedMs;
    this.#deps.context.tasks.signal(this.#signal);
  }

  /** Returns for how long the page needs no write, unless it changes. */
  restMs(nowMs: number): number {
    if (this.#dirtyMs !== undefined) return 0;
    return this.used > 0 ? this.writtenMs + STATUS_REFRESH_MS - nowMs : STATUS_REFRESH_MS;
  }

  /** Marks the page as written. */
  clean(nowMs: number): void {
    this.#dirtyMs = undefined;
    this.writtenMs = nowMs;
  }

  needsRefresh(nowMs: number): boolean {
    return nowMs - this.writtenMs >= STATUS_REFRESH_MS;
  }

  isDue(nowMs: number): boolean {
    if (this.#dirtyMs === undefined) return this.used > 0 && this.needsRefresh(nowMs);
    const isAtRest =
      nowMs - this.#touchedMs >= DEBOUNCE_MS && nowMs - this.writtenMs >= MIN_WRITE_INTERVAL_MS;
    return isAtRest || nowMs - this.#dirtyMs >= MAX_DELAY_MS;
  }
}

/**
 * Writes this gateway's hosts to STATUS, in pages of up to 256 workloads. Writes are debounced,
 * so a fleet-wide change does not rewrite pages while it is being delivered. Each page has at most
 * one write in flight.
 */
export class StatusPageWriter {
  readonly #context: GatewayContext;
  readonly #deps: PageWriterDeps;
  readonly #pages: Page[] = [];
  readonly #free: number[] = [];
  readonly #signal: string;

  constructor(deps: PageWriterDeps) {
    this.#context = deps.context;
    this.#signal = deps.context.tasks.newSignal();
    this.#deps = deps;
  }

  /** Starts the write loop. */
  start(): void {
    this.#context.tasks.start(this.#run());
  }

  /** Assigns the member a position on a page. */
  add(member: Member): void {
    const place = this.#free.pop() ?? this.#grow();
    const page = this.#pages[Math.floor(place / PAGE_SIZE)];
    if (page !== undefined) {
      page.members[place % PAGE_SIZE] = member;
      page.used += 1;
      member.status.list(page, member.agent.workload, place);
    }
  }

  /** Removes the member from its page. */
  remove({ status }: Member): void {
    const page = this.#pages[Math.floor(status.place / PAGE_SIZE)];
    if (page !== undefined) {
      page.members[status.place % PAGE_SIZE] = undefined;
      page.used -= 1;
      this.#free.push(status.place);
      status.unlist();
    }
  }

  /** Marks every page as dirty, after STATUS was lost. */
  touchAll(): void {
    for (const page of this.#pages) page.markDirty();
  }

  *#run(): Task<never> {
    for (;;) {
      const { monotonicMs } = this.#context.moment();
      const rests = this.#pages.map((page) => page.restMs(monotonicMs));
      const idleMs = Math.min(STATUS_REFRESH_MS, ...rests) - DEBOUNCE_MS;
      if (idleMs > 0) yield* waitForSignal(this.#signal, Math.ceil(idleMs));
      yield* pause(DEBOUNCE_MS);
      for (const [index, page] of this.#duePages().entries()) {
        if (index > 0 && index % PAGES_PER_STEP === 0) yield* yieldToMailbox();
        this.#context.tasks.start(this.#write(page));
      }
    }
  }

  /** Returns the pages to write in this round. Those with the oldest stored copy go first. */
  #duePages(): Page[] {
    const { monotonicMs } = this.#context.moment();
    const due = this.#pages.filter((page) => !page.isWriting && page.isDue(monotonicMs));
    const early = due
      .filter((page) => !page.needsRefresh(monotonicMs))
      .sort((a, b) => a.writtenMs - b.writtenMs)
      .slice(0, EARLY_WRITES_PER_ROUND);
    return [...due.filter((page) => page.needsRefresh(monotonicMs)), ...early];
  }

  *#write(page: Page): Task<void> {
    const { names, instance, moment } = this.#context;
    const { monotonicMs } = moment();
    const members = page.members.filter((member) => member !== undefined);
    const isEmpty = members.length === 0;
    page.clean(monotonicMs);
    page.isWriting = true;
    const write = append({
      stream: "STATUS",
      subject: names.status(instance, page.index),
      payload: isEmpty ? new Uint8Array() : this.#encodePage(members),
      headers: isEmpty ? purgeHeaders(EMPTY_PAGE_TTL) : {},
    });
    if ((yield* attempt(write)) instanceof EffectFailed) page.markDirty();
    page.isWriting = false;
  }

  #encodePage(members: readonly Member[]): Uint8Array {
    const { context, rowOf, guestLog } = this.#deps;
    for (const { status } of members) status.releaseGuestFlowsUntil(guestLog.storedBeforeMs);
    return encodePage(context, members.map(rowOf));
  }

  #grow(): number {
    const first = this.#pages.length * PAGE_SIZE;
    this.#pages.push(new Page(this.#pages.length, this.#deps, this.#signal));
    for (let place = first + PAGE_SIZE - 1; place > first; place -= 1) this.#free.push(place);
    return first;
  }
}
