import { attempt, type StoredRecord } from "@ringwall/actor";
import { append, purgeHeaders, readStatusPage } from "@ringwall/streams";
import {
  AgentState,
  decodeReason,
  EnforcementMode,
  StatusReason,
  toHex,
  type WorkloadStatus,
} from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { ListingIndex } from "../guests/listing-index.ts";
import { DEAD_INTERVALS } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";

const NO_DIGESTS: readonly string[] = [];

/** A page that is not rewritten for this long belongs to a dead gateway and is purged. */
const DEAD_PAGE_MS = 24 * 3600 * 1000;

/** Added to the agents' silence timeout, because another gateway's page can be this stale. */
const PAGE_SLACK_MS = 12_000;

/** Interval at which decoded pages are dropped from memory. */
const DECODED_PAGE_TTL_MS = 5000;
const CLEANUP_INTERVAL_MS = 10 * 60_000;

/** Callbacks for changes in STATUS. */
interface OtherGatewaysEvents {
  /** Called when another gateway has written a page. */
  readonly onPage: (gateway: string, listed: readonly StatusUpdate[]) => void;
  /** Called when a host on another gateway may have started or stopped listing a foreign guest. */
  readonly onListing: (guest: string) => void;
  /** Called when STATUS was recreated or rolled back, which loses this gateway's pages. */
  readonly lost: () => void;
}

/** The frequently needed fields of a workload's status, as reported by another gateway. */
export interface ListedAgent {
  readonly page: string;
  readonly session: number;
  /** The host of a guest; empty for any other workload. */
  readonly host: string;
  readonly parked: readonly string[];
  readonly state: AgentState;
  readonly reason: StatusReason;
  /** Empty if synced. */
  readonly detail: string;
  readonly ackedVersion: number;
  /** False if a guest's own host does not enforce it. */
  readonly isEnforceable: boolean;
  /** How long the agent had been silent when the page was written. */
  readonly silentMs: number;
}

/** A workload's status on a newly read page, with its previous entry. */
export interface StatusUpdate {
  readonly status: WorkloadStatus;
  readonly former: ListedAgent | undefined;
}

interface CachedPage {
  readonly payload: Uint8Array;
  readonly ids: readonly string[];
  /** Estimated time at which the page was written, on this process's monotonic clock. */
  readonly writtenMs: number;
  /** The decoded page, cached briefly for repeated queries. */
  decoded: ReadonlyMap<string, WorkloadStatus> | undefined;
}

/**
 * A view of the other gateways' STATUS pages. Pages stay encoded; only the fields that determine a
 * workload's state are indexed.
 */
export class OtherGateways {
  /** The foreign guests that the hosts in `entries` list. */
  readonly listings = new ListingIndex();
  readonly #context: GatewayContext;
  readonly #logs: Logs;
  readonly #events: OtherGatewaysEvents;
  /** The common prefix of STATUS subjects. */
  readonly #prefix: string;
  readonly #pages = new Map<string, CachedPage>();
  readonly #entries = new Map<string, ListedAgent>();

  constructor(context: GatewayContext, logs: Logs, events: OtherGatewaysEvents) {
    this.#context = context;
    this.#logs = logs;
    this.#events = events;
    this.#prefix = context.names.statusAll.slice(0, -1);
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
        this.#pages.clear();
        this.#entries.clear();
        this.listings.clear();
        this.#events.lost();
      },
    });
    tasks.every(DECODED_PAGE_TTL_MS, () => this.#dropDecodedPages());
    tasks.every(CLEANUP_INTERVAL_MS, () => this.#purgeDeadPages());
  }

  /** The entries of all other gateways, by workload. */
  get entries(): ReadonlyMap<string, ListedAgent> {
    return this.#entries;
  }

  /** Yields the workloads that a gateway lists, except those that another one has taken over. */
  *entriesOf(gateway: string): Iterable<readonly [string, ListedAgent]> {
    for (const [key, page] of this.#pages) {
      if (key.startsWith(`${gateway}.`)) {
        for (const id of page.ids) {
          const entry = this.#entries.get(id);
          if (entry?.page === key) yield [id, entry];
        }
      }
    }
  }

  #handlePage(record: StoredRecord): void {
    const key = record.subject.slice(this.#prefix.length);
    const [gateway = "", page = ""] = key.split(".");
    if (gateway === this.#context.instance || page === "") return;
    const read = record.payload.length === 0 ? undefined : readStatusPage(record);
    const listed = (read?.workloads ?? []).map((status) => ({
      status,
      former: this.#entries.get(status.workload),
    }));
    this.#drop(key);
    if (read === undefined) return;
    const ids: string[] = [];
    for (const status of read.workloads) {
      const session = Number(status.session);
      if ((this.#entries.get(status.workload)?.session ?? -1) <= session) {
        this.#entries.set(status.workload, entryOf(key, status, read.seenUnixMs));
        this.#setListings(status.workload, status.foreignGuests);
        ids.push(status.workload);
      }
    }
    const { monotonicMs, wallMs } = this.#context.moment();
    const writtenMs = monotonicMs - Math.max(0, wallMs - record.timeUnixMs);
    const payload = new Uint8Array(record.payload);
    this.#pages.set(key, { payload, ids, writtenMs, decoded: undefined });
    this.#events.onPage(read.gateway, listed);
  }

  /** Returns the workload's highest session number on another gateway, or 0 if there is none. */
  sessionOf(workload: string): number {
    return this.#entries.get(workload)?.session ?? 0;
  }

  /**
   * Returns the digests of the bodies that another gateway lists as parked (refused by the host).
   */
  parkedOf(workload: string): readonly string[] {
    return this.#entries.get(workload)?.parked ?? NO_DIGESTS;
  }

  /** Returns the time since the entry's gateway last received a message from the agent. */
  silentMs(entry: ListedAgent): number {
    const writtenMs = this.#pages.get(entry.page)?.writtenMs ?? Number.NEGATIVE_INFINITY;
    return entry.silentMs + this.#context.moment().monotonicMs - writtenMs;
  }

  /** True if the entry's agent has been silent for so long that it counts as offline. */
  isSilent(entry: ListedAgent): boolean {
    const { heartbeatMs, stalls, moment } = this.#context;
    const timeoutMs = heartbeatMs * DEAD_INTERVALS + PAGE_SLACK_MS;
    return this.silentMs(entry) > stalls.extend(timeoutMs, moment().monotonicMs);
  }

  /** True if the workload's agent has a live session on another gateway. */
  isConnected(workload: string): boolean {
    const entry = this.#entries.get(workload);
    return entry !== undefined && entry.state !== AgentState.OFFLINE && !this.isSilent(entry);
  }

  /**
   * Returns a workload's full status as another gateway reported it. Decodes the page if needed.
   */
  status(workload: string): WorkloadStatus | undefined {
    const page = this.#pages.get(this.#entries.get(workload)?.page ?? "");
    if (page === undefined) return undefined;
    page.decoded ??= new Map(
      readStatusPage(page)?.workloads.map((status) => [status.workload, status]),
    );
    return page.decoded.get(workload);
  }

  /** Drops the decoded form of every page. */
  #dropDecodedPages(): void {
    for (const page of this.#pages.values()) page.decoded = undefined;
  }

  /** Purges the pages of long-dead gateways from STATUS. */
  #purgeDeadPages(): void {
    const { tasks, moment } = this.#context;
    for (const [key, page] of this.#pages) {
      if (moment().monotonicMs - page.writtenMs > DEAD_PAGE_MS) {
        const subject = `${this.#prefix}${key}`;
        const purge = { payload: new Uint8Array(), headers: purgeHeaders() };
        // A failure is ignored: the next cleanup by any gateway tries again.
        tasks.start(attempt(append({ stream: "STATUS", subject, ...purge })));
      }
    }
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

  #drop(key: string): void {
    for (const id of this.#pages.get(key)?.ids ?? []) {
      if (this.#entries.get(id)?.page !== key) continue;
      this.#entries.delete(id);
      this.#setListings(id, []);
    }
    this.#pages.delete(key);
  }
}

function entryOf(page: string, status: WorkloadStatus, seenUnixMs: bigint): ListedAgent {
  const { reason } = decodeReason(status);
  // A guest keeps its mode if the only doubt about it comes from another host.
  const isOnlyListed = status.guestGaps.length > 0 && status.mode !== EnforcementMode.UNSPECIFIED;
  return {
    page,
    session: Number(status.session),
    host: status.host,
    parked: status.parkedDigests.length === 0 ? NO_DIGESTS : status.parkedDigests.map(toHex),
    state: status.state,
    reason,
    isEnforceable: reason !== StatusReason.NOT_ENFORCED || isOnlyListed,
    detail: status.state === AgentState.SYNCED ? "" : status.detail,
    ackedVersion: Number(status.ackedVersion),
    silentMs: Number(seenUnixMs - status.seenUnixMs),
  };
}
