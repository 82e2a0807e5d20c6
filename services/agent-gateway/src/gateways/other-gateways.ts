import { attempt, type StoredRecord } from "@ringwall/actor";
import {
  type AgentLink,
  append,
  flowsUntilS,
  parseStatusKey,
  purgeHeaders,
  readStatusPage,
  type StatusRow,
  StatusView,
  type StoredStatusPage,
} from "@ringwall/streams";
import { AgentState, type WorkloadStatus } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { ListingIndex } from "../guests/listing-index.ts";
import { DEAD_INTERVALS, PURGE_MARKER_TTL } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import { type GuestMarkEvents, GuestMarkReader } from "./guest-mark-reader.ts";

const NO_DIGESTS: readonly string[] = [];

/** A gateway that writes nothing for this long is dead, and its pages are purged. */
const DEAD_PAGE_MS = 24 * 3600 * 1000;

/** After this much silence, a gateway's pages of guests go as soon as others have taken them over. */
const REPLACED_PAGE_MS = 5 * 60_000;

/** Added to the agents' silence timeout, because another gateway's page can be this stale. */
const PAGE_SLACK_MS = 12_000;

/** Interval at which decoded pages are dropped from memory. */
const DECODED_PAGE_TTL_MS = 5000;
const SILENCE_CHECK_INTERVAL_MS = 1000;
const CLEANUP_INTERVAL_MS = 10 * 60_000;

/** Callbacks for changes in STATUS. */
interface OtherGatewaysEvents extends GuestMarkEvents {
  /** Called when another gateway has written a page. */
  readonly onPage: (gateway: string, listed: readonly StatusUpdate[]) => void;
  /** Called when a workload's row may have changed. */
  readonly onRow: (workload: string) => void;
  /** Called when a host's agent has fallen silent or is back, which affects its guests too. */
  readonly onSilence: (host: string) => void;
  /** Called for each page of a guest log under this gateway's own name. */
  readonly onOwnLogPage: (position: number) => void;
  /** Called when a host on another gateway may have started or stopped listing a foreign guest. */
  readonly onListing: (guest: string) => void;
  /** Called when STATUS was recreated or rolled back, which loses this gateway's pages. */
  readonly lost: () => void;
  /** True if the host of a guest has an open session on this gateway. */
  readonly servesGuest: (guest: string) => boolean;
}

/** A workload's status on a newly read page, with its previous entry. */
export interface StatusUpdate {
  readonly status: WorkloadStatus;
  readonly former: Pick<StatusRow, "state" | "ackedVersion"> | undefined;
}

/** The workloads that the other gateways list in STATUS, and whether their agents are alive. */
export class OtherGateways {
  /** The foreign guests that the other gateways' hosts list. */
  readonly listings = new ListingIndex();
  readonly guestMarks: GuestMarkReader;
  readonly #context: GatewayContext;
  readonly #logs: Logs;
  readonly #events: OtherGatewaysEvents;
  readonly #view = new StatusView();
  readonly #silent = new WeakSet<AgentLink>();
  /** Decoded pages, cached briefly for repeated queries. */
  readonly #decoded = new Map<StoredStatusPage, ReadonlyMap<string, WorkloadStatus>>();

  constructor(context: GatewayContext, logs: Logs, events: OtherGatewaysEvents) {
    this.#context = context;
    this.#logs = logs;
    this.#events = events;
    this.guestMarks = new GuestMarkReader(logs, this.#view, events);
  }

  /** Starts following STATUS. */
  start(): void {
    const { tasks, names } = this.#context;
    const what = {
      stream: "STATUS",
      filters: [names.statusAll],
      from: "last-per-subject",
    } as const;
    this.#logs.read(what, "STATUS", {
      record: (record) => this.#handlePage(record),
      lost: () => {
        this.#view.clear();
        this.listings.clear();
        this.#events.lost();
      },
    });
    tasks.every(DECODED_PAGE_TTL_MS, () => this.#decoded.clear());
    tasks.every(SILENCE_CHECK_INTERVAL_MS, () => {
      for (const link of this.#view.links) if (!this.#silent.has(link)) this.#checkSilence(link);
    });
    tasks.every(CLEANUP_INTERVAL_MS, () => this.#purgeDeadPages());
  }

  /** Includes every workload that has a row. */
  get workloads(): Iterable<string> {
    return this.#view.workloads;
  }

  /** Returns the row of a workload's latest session on another gateway. */
  get(workload: string): StatusRow | undefined {
    return this.#view.get(workload);
  }

  /** Yields a gateway's hosts and session numbers, except those that another one has taken over. */
  *sessionsOf(gateway: string): Iterable<readonly [string, number]> {
    for (const { workload } of this.#view.links) {
      const row = this.get(workload);
      if (row?.page.gateway === gateway && row.host === "") yield [workload, row.session];
    }
  }

  #handlePage(record: StoredRecord): void {
    const { gateway, logPosition } = parseStatusKey(record.subject);
    if (gateway === this.#context.instance) {
      if (logPosition > 0 && record.payload.length > 0) this.#events.onOwnLogPage(logPosition);
      return;
    }
    this.#view.add(record, this.#context.moment());
    const change = this.#view.applyNext();
    if (change === undefined) return;
    const { page, former, marked } = change;
    const listed = (page?.workloads ?? []).map((status) => {
      const row = former.get(status.workload);
      return { status, former: row && this.guestMarks.resolve(status.workload, row) };
    });
    for (const workload of former.keys()) {
      this.guestMarks.onRow(workload);
      const row = this.get(workload);
      if (row !== undefined) this.#checkSilence(row.link);
      const listings = row?.hasForeignGuests ? this.status(workload)?.foreignGuests : undefined;
      this.#setListings(workload, listings ?? []);
      this.#events.onRow(workload);
    }
    for (const link of marked) this.guestMarks.onGuestMark(link);
    if (page !== undefined) this.#events.onPage(page.gateway, listed);
  }

  #checkSilence(link: AgentLink): void {
    const { heartbeatMs, stalls, moment } = this.#context;
    const timeoutMs = heartbeatMs * DEAD_INTERVALS + PAGE_SLACK_MS;
    const isSilent = this.silentMs({ link }) > stalls.extend(timeoutMs, moment().monotonicMs);
    if (isSilent === this.#silent.has(link)) return;
    if (isSilent) this.#silent.add(link);
    else this.#silent.delete(link);
    this.#events.onSilence(link.workload);
  }

  /** Returns the workload's highest session number on another gateway, or 0 if there is none. */
  sessionOf(workload: string): number {
    return this.get(workload)?.session ?? 0;
  }

  /**
   * Returns the digests of the bodies that another gateway lists as parked (refused by the host).
   */
  parkedOf(workload: string): readonly string[] {
    return this.get(workload)?.parked ?? NO_DIGESTS;
  }

  /** Returns the time since the entry's gateway last received a message from the agent. */
  silentMs({ link }: Pick<StatusRow, "link">): number {
    return this.#context.moment().monotonicMs - link.seenMs;
  }

  /** True if the entry's agent has been silent for so long that it counts as offline. */
  isSilent({ link }: StatusRow): boolean {
    return this.#silent.has(link);
  }

  /** True if the workload's agent has a live session on another gateway. */
  isConnected(workload: string): boolean {
    const entry = this.get(workload);
    return entry !== undefined && entry.state !== AgentState.OFFLINE && !this.isSilent(entry);
  }

  /**
   * Returns a workload's full status as another gateway reported it. Decodes the page if needed.
   */
  status(workload: string): WorkloadStatus | undefined {
    const row = this.get(workload);
    if (row === undefined) return undefined;
    const { page, link } = row;
    const decoded =
      this.#decoded.get(page) ??
      new Map(readStatusPage(page)?.workloads.map((status) => [status.workload, status]));
    this.#decoded.set(page, decoded);
    const status = decoded.get(workload);
    if (status === undefined) return undefined;
    // An agent can report a time that rounds up beyond the range of the field.
    const flowsUntilUnixS = BigInt(Math.min(flowsUntilS(row), Number.MAX_SAFE_INTEGER));
    const { guestMark: _mark, wideSets: _sets, ...stored } = status;
    const seenUnixMs = BigInt(link.seenUnixMs);
    return { ...stored, ...this.guestMarks.expand(workload, row), seenUnixMs, flowsUntilUnixS };
  }

  /** Purges dead gateways' pages. Each rollout would otherwise leave a copy of the fleet in memory. */
  #purgeDeadPages(): void {
    const { tasks, moment } = this.#context;
    const { pages } = this.#view;
    const ageMs = (page: StoredStatusPage) => moment().monotonicMs - page.writtenMs;
    const writersWithin = (limitMs: number) =>
      new Set(pages.filter((page) => ageMs(page) <= limitMs).map(({ gateway }) => gateway));
    const [alive, active] = [writersWithin(DEAD_PAGE_MS), writersWithin(REPLACED_PAGE_MS)];
    for (const page of pages) {
      const isObsolete =
        page.logPosition === 0
          ? ageMs(page) > DEAD_PAGE_MS
          : !alive.has(page.gateway) || (!active.has(page.gateway) && this.#isReplaced(page));
      if (!isObsolete) continue;
      const purge = { payload: new Uint8Array(), headers: purgeHeaders(PURGE_MARKER_TTL) };
      // A failure is ignored: the next cleanup by any gateway tries again.
      tasks.start(attempt(append({ stream: "STATUS", subject: page.subject, ...purge })));
    }
  }

  /** True if each guest on a silent gateway's page is served by another gateway, or is gone. */
  #isReplaced(page: StoredStatusPage): boolean {
    const { loading, held, registry } = this.#logs;
    const isGone = (guest: string) => loading === "" && held === "" && !registry.has(guest);
    return this.#view
      .workloadsOn(page)
      .every(
        (guest) => this.#events.servesGuest(guest) || this.isConnected(guest) || isGone(guest),
      );
  }

  #setListings(host: string, listings: WorkloadStatus["foreignGuests"]): void {
    for (const guest of this.listings.ofHost(host).keys()) {
      this.listings.delete(host, guest);
      this.#events.onListing(guest);
    }
    for (const listing of listings) {
      this.listings.add(listing);
      this.#events.onListing(listing.workload);
    }
  }
}
