import { encodeTickets, isLaterCommit, type RecordPosition } from "@ringwall/streams";
import { AgentState, EnforcementMode, type GuestMark, type Inputs } from "@ringwall/wire";
import { encodeFingerprints } from "../content/wide-list.ts";
import { hasRecord } from "../guests/guest-decision.ts";
import { hasWideSets } from "../guests/wide-delivery.ts";
import type { Logs } from "../logs/logs.ts";
import type { Guest, Session } from "../session/session.ts";
import type { Listing } from "./session-status.ts";

/** A mark keeps this many times of acknowledgements, and the inputs of this many commits. */
const TIMES_KEPT = 8;
const COMMITS_KEPT = 4;

/** A guest that makes no progress for this long gets a row, because no mark tells its version. */
const OVERDUE_MS = 60_000;

/** What a host's mark reports. */
export interface GuestMarkListener {
  /** Called when a guest's row has changed. */
  readonly touched: (workload: string) => void;
  /** Called when a guest with a ticket has acknowledged a version. */
  readonly acked: (mark: GuestMarkTracker, workload: string) => void;
}

/** The fields of a mark that describe its guests. */
type Listed = Pick<GuestMark, "guests" | "inputs" | "wideSets">;

/** A guest with a ticket. */
interface Holder {
  readonly guest: Guest;
  /** The mode in its row. */
  readonly mode: EnforcementMode;
}

/** What a guest lacks. */
interface Lag {
  /** The guest has every head that was set before this sequence. */
  readonly sequence: number;
  readonly sinceMs: number;
}

/**
 * Acknowledges for the guests of one session, so that a new version needs no new row.
 *
 * A guest gets a *ticket* when its row is written while it is synced. It is then either SYNCED, or
 * PENDING because it lacks a newer head, and only this class moves it between the two. Any other change
 * calls `touch`, which ends the ticket. Tickets are never reused, and a mark lists those that it covers.
 * So a mark is true whichever rows a reader has, and nothing depends on the order of writes.
 */
export class GuestMarkTracker implements Listing {
  readonly #link: Session;
  readonly #logs: Logs;
  readonly #listener: GuestMarkListener;
  /** By workload, in the order of their tickets. */
  readonly #holders = new Map<string, Holder>();
  readonly #behind = new Map<Guest, Lag>();
  #lastTicket = 0;
  /** The last record that was read before the last acknowledged push was sent. */
  #pushedAt: RecordPosition | undefined;
  /** What a mark for the last record lists, until that changes. */
  #current: Listed | undefined;

  constructor(link: Session, logs: Logs, listener: GuestMarkListener) {
    this.#link = link;
    this.#logs = logs;
    this.#listener = listener;
  }

  /** Number of guests with a ticket that lack their head. */
  get behind(): number {
    return this.#behind.size;
  }

  isBehind(guest: Guest): boolean {
    return this.#behind.has(guest);
  }

  touch(workload: string): void {
    const holder = this.#holders.get(workload);
    if (holder !== undefined) {
      this.#holders.delete(workload);
      this.#behind.delete(holder.guest);
      this.#current = undefined;
    }
    this.#listener.touched(workload);
  }

  /** Gives a guest a ticket if it is synced. Call it just before its row is written with `mode`. */
  offerTicket(guest: Guest, mode: EnforcementMode): void {
    const { agent, sync, presence, status } = guest;
    if (status.ticket > 0 || status.state !== AgentState.SYNCED || !presence.isOpen) return;
    if (mode === EnforcementMode.UNSPECIFIED || sync.refusals.size > 0) return;
    if (!this.#hasHead(guest)) return;
    this.#lastTicket += 1;
    status.setTicket(this.#lastTicket);
    this.#holders.set(agent.workload, { guest, mode });
    this.#current = undefined;
  }

  /** Takes note of a guest's new head or wide sets. Returns false if the guest has no ticket. */
  noteAdvance(guest: Guest, lag: Lag): boolean {
    if (guest.status.ticket === 0) return false;
    if (!this.#behind.has(guest)) this.#behind.set(guest, lag);
    guest.status.setProgress(AgentState.PENDING);
    this.#current = undefined;
    return true;
  }

  /** Ends a guest's ticket if the head that it is about to get has another mode than its row. */
  noteMode({ agent, status }: Guest, mode: EnforcementMode): void {
    if (status.ticket > 0 && this.#holders.get(agent.workload)?.mode !== mode) status.touch();
  }

  /**
   * Takes note that a guest has applied the head that it had at `pushedAt`. Returns true if the guest is
   * SYNCED again, and so needs no new decision.
   */
  noteApplied(guest: Guest, pushedAt: RecordPosition, nowMs: number): boolean {
    const { agent, sync, status } = guest;
    const isSynced = this.#hasHead(guest);
    const head = this.#logs.versions.heads.get(agent.workload);
    const isOvertaken =
      (head?.sequence ?? 0) > pushedAt.sequence || !hasWideSets(guest, this.#logs);
    if (!this.#behind.has(guest) || sync.refusals.size > 0 || !(isSynced || isOvertaken)) {
      status.touch();
      return false;
    }
    if (isSynced) {
      this.#behind.delete(guest);
      status.setProgress(AgentState.SYNCED);
    } else {
      this.#behind.set(guest, { sequence: pushedAt.sequence + 1, sinceMs: nowMs });
    }
    this.#pushedAt = pushedAt;
    this.#current = undefined;
    this.#listener.acked(this, agent.workload);
    return isSynced;
  }

  endOverdueTickets(nowMs: number): void {
    for (const [{ status }, { sinceMs }] of this.#behind) {
      if (nowMs - sinceMs >= OVERDUE_MS) status.touch();
    }
  }

  endTickets(): void {
    this.#pushedAt = undefined;
    for (const { guest } of this.#holders.values()) guest.status.touch();
  }

  /** Returns the mark for the last record that was read; undefined if no guest has a ticket. */
  current(): GuestMark | undefined {
    if (this.#holders.size === 0) return undefined;
    const { last } = this.#logs.records;
    this.#current ??= this.#list(last);
    return this.#toMark(last, this.#current);
  }

  /** Returns the mark that shows the last acknowledgement, also if newer heads have followed it. */
  afterAck(): GuestMark | undefined {
    const at = this.#behind.size > 0 ? this.#pushedAt : undefined;
    return at === undefined ? this.current() : this.#toMark(at, this.#list(at));
  }

  /** True if the guest has its head and its record, and nothing is to be said about either. */
  #hasHead(guest: Guest): boolean {
    const { agent, sync, status } = guest;
    const { versions } = this.#logs;
    const { heads, epoch, blocked } = versions;
    const head = heads.get(agent.workload);
    const { has } = sync;
    if (has.epoch !== epoch || has.version !== head?.version || has.digest !== head.digest) {
      return false;
    }
    const isPlain =
      blocked === "" && status.reportProblem === "" && !versions.isOutdated(agent.workload);
    return isPlain && hasRecord(guest, this.#logs) && hasWideSets(guest, this.#logs);
  }

  #toMark(at: RecordPosition, listed: Listed): GuestMark {
    const { workload, session } = this.#link.agent;
    return {
      $typeName: "ringwall.v1.GuestMark",
      host: workload,
      hostSession: BigInt(session),
      sequence: BigInt(at.sequence),
      recordUnixMs: BigInt(at.timeUnixMs),
      ...listed,
    };
  }

  /** Lists the guests that have every head up to a record. */
  #list({ sequence }: RecordPosition): Listed {
    const all = Array.from(this.#holders.values(), ({ guest }) => guest);
    const covered = all.filter((each) => (this.#behind.get(each)?.sequence ?? Infinity) > sequence);
    const times = [...new Set(covered.map(({ sync }) => sync.ackedUnixMs))].sort((a, b) => b - a);
    const oldest = times[TIMES_KEPT - 1] ?? 0;
    const groups = Map.groupBy(covered, ({ sync }) =>
      sync.ackedUnixMs < oldest ? 0 : sync.ackedUnixMs,
    );
    const wideSets = encodeFingerprints(covered.map(({ placement }) => placement.setsOnHost));
    return {
      ...(wideSets && { wideSets }),
      guests: Array.from(groups, ([unixMs, guests]) => ({
        $typeName: "ringwall.v1.MarkedGuests",
        ackedUnixMs: BigInt(Math.trunc(unixMs)),
        tickets: encodeTickets(guests.map(({ status }) => status.ticket)),
      })),
      inputs: newestInputs(all),
    };
  }
}

/** Returns the newest inputs of each of the guests' newest commits. */
function newestInputs(guests: readonly Guest[]): Inputs[] {
  const newest: Inputs[] = [];
  for (const { inputs } of guests.map(({ sync }) => sync)) {
    if (inputs === undefined) continue;
    const found = newest.findIndex((each) => !isLaterCommit(each, inputs));
    const at = found < 0 ? newest.length : found;
    const rival = newest[at];
    if (rival === undefined || isLaterCommit(inputs, rival)) newest.splice(at, 0, inputs);
    else if (inputs.registryRevision > rival.registryRevision) newest[at] = inputs;
    if (newest.length > COMMITS_KEPT) newest.pop();
  }
  return newest;
}
