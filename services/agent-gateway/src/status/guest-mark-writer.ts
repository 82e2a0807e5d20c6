import { attempt, pause, type Task } from "@ringwall/actor";
import { append } from "@ringwall/streams";
import { AgentState, type WorkloadStatus } from "@ringwall/wire";
import { encodeFingerprints, UNKNOWN_FINGERPRINT } from "../content/wide-list.ts";
import type { GatewayContext } from "../context.ts";
import { namesWideSets } from "../guests/wide-delivery.ts";
import { PAGE_SIZE } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import type { Member, Session } from "../session/session.ts";
import { type GuestMarkListener, GuestMarkTracker } from "./guest-mark-tracker.ts";
import type { HeadLookup } from "./head-view.ts";
import { encodePage, statusOf } from "./rows.ts";

/** A changed mark waits this long, to be written together with others. */
const ROUND_MS = 250;

/** Number of pages that take turns. With one page a round, they last until the hosts' rows are refreshed. */
const PAGES = 40;

interface GuestMarkWriterDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly heads: HeadLookup;
  /** Called when a guest's row has changed. */
  readonly touched: (workload: string) => void;
  /** Called when a guest has acknowledged a version, and its row stays as it is. */
  readonly acked: (workload: string) => void;
}

/**
 * Keeps the marks of this gateway's hosts. A host's row has its mark. After an acknowledgement, the mark
 * is also written to a small page at once, so that a narrow change does not rewrite 256 hosts.
 */
export class GuestMarkWriter {
  readonly #deps: GuestMarkWriterDeps;
  readonly #marks = new Map<Session, GuestMarkTracker>();
  readonly #changed = new Set<GuestMarkTracker>();
  readonly #listener: GuestMarkListener;
  #page = 0;
  #isRunning = false;

  constructor(deps: GuestMarkWriterDeps) {
    this.#deps = deps;
    this.#listener = {
      touched: deps.touched,
      acked: (mark, workload) => {
        deps.acked(workload);
        this.#changed.add(mark);
        if (!this.#isRunning) deps.context.tasks.start(this.#run());
      },
    };
  }

  /** Returns the mark of a listed session. */
  of(link: Session): GuestMarkTracker {
    const known = this.#marks.get(link);
    if (known !== undefined) return known;
    const mark = new GuestMarkTracker(link, this.#deps.logs, this.#listener);
    this.#marks.set(link, mark);
    return mark;
  }

  forget(link: Session): void {
    this.#marks.delete(link);
  }

  /** Number of guests that have a ticket and lack their head. */
  get behind(): number {
    let count = 0;
    for (const { behind } of this.#marks.values()) count += behind;
    return count;
  }

  /** Has the row of every guest with a ticket written again. */
  endTickets(): void {
    for (const mark of this.#marks.values()) mark.endTickets();
  }

  /** Returns the row to store for a member: a host's has its mark, and a synced guest's a ticket. */
  rowOf(member: Member): WorkloadStatus {
    const { context, logs, heads } = this.#deps;
    const row = statusOf(member, context.instance, heads);
    if (member.link === undefined) {
      const mark = this.#marks.get(member)?.current();
      if (mark !== undefined) row.guestMark = mark;
      return row;
    }
    if (logs.loading === "" && logs.records.isComplete) {
      this.of(member.link).offerTicket(member, row.mode);
    }
    if (namesWideSets(member))
      row.wideSets = encodeFingerprints([member.placement.setsOnHost]) ?? UNKNOWN_FINGERPRINT;
    row.ticket = member.status.ticket;
    // The row will outlast its version. Without its host's mark, it must not count as synced.
    if (row.ticket > 0) row.state = AgentState.PENDING;
    return row;
  }

  *#run(): Task<void> {
    this.#isRunning = true;
    while (this.#changed.size > 0) {
      yield* pause(ROUND_MS);
      const changed = [...this.#changed];
      for (let at = 0; at < changed.length; at += PAGE_SIZE) {
        yield* this.#write(changed.slice(at, at + PAGE_SIZE));
      }
    }
    this.#isRunning = false;
  }

  /** A failed write is not repeated, because the hosts' rows bring the marks within ten seconds. */
  *#write(changed: readonly GuestMarkTracker[]): Task<void> {
    const { context } = this.#deps;
    for (const mark of changed) this.#changed.delete(mark);
    const marks = changed.flatMap((mark) => mark.afterAck() ?? []);
    if (marks.length === 0) return;
    this.#page = (this.#page + 1) % PAGES;
    const subject = context.names.markStatus(context.instance, this.#page);
    const payload = encodePage(context, [], { marks });
    yield* attempt(append({ stream: "STATUS", subject, payload, headers: {} }));
  }
}
