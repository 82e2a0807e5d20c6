import type { StepClock, StoredRecord } from "@ringwall/actor";
import type { GuestMark, StatusPage, WorkloadStatus } from "@ringwall/wire";
import { readStatusPage } from "../records.ts";
import { storedAtMs } from "../stored-at.ts";
import { parseStatusKey } from "./status-key.ts";
import {
  type AgentLink,
  type StatusRow,
  type StoredStatusPage,
  toStatusRow,
} from "./status-row.ts";

/** Maximum gateways whose log start is kept. A restarted gateway usually has a new name. */
const MAX_LOG_STARTS = 1_000;

/** Says that a gateway has stopped listing a guest. */
interface Removal {
  readonly page: StoredStatusPage;
  readonly link?: undefined;
}

/** What applying one record has changed. */
export interface StatusChange {
  /** Undefined if the page was deleted or is unreadable. */
  readonly page: StatusPage | undefined;
  /** The previous row of each workload whose row may have changed. */
  readonly former: ReadonlyMap<string, StatusRow | undefined>;
  /** The sessions that got a mark. */
  readonly marked: readonly Readonly<AgentLink>[];
}

type FormerRows = Map<string, StatusRow | undefined>;

/**
 * The current row of each workload in STATUS. A gateway rewrites its pages of hosts in place, and
 * appends changed guests to a log. In one log the latest page wins, and otherwise the latest session.
 * A record is decoded only by `applyNext`, so a reader that rarely asks skips the replaced ones.
 */
export class StatusView {
  readonly #queued = new Map<string, StoredStatusPage>();
  readonly #pages = new Map<string, { page: StoredStatusPage; workloads: readonly string[] }>();
  /** Outranked rows stay, because the winner may be withdrawn and they are not written again. */
  readonly #entries = new Map<string, readonly (StatusRow | Removal)[]>();
  readonly #linksByKey = new Map<string, AgentLink>();
  readonly #links = new Map<AgentLink, { readonly key: string; rows: number }>();
  /** The position at which each gateway's guest log starts, least recently moved first. */
  readonly #logStarts = new Map<string, number>();

  /** Queues a record of STATUS. */
  add(record: StoredRecord, moment: StepClock): void {
    const { subject, payload } = record;
    this.#queued.delete(subject);
    if (payload.length === 0 && !this.#pages.has(subject)) return;
    this.#queued.set(subject, {
      subject,
      ...parseStatusKey(subject),
      payload: new Uint8Array(payload),
      writtenMs: storedAtMs(record, moment),
    });
  }

  /** Number of records that wait for `applyNext`. */
  get queued(): number {
    return this.#queued.size;
  }

  /** Applies the oldest queued record. Returns undefined if there is none. */
  applyNext(): StatusChange | undefined {
    const [stored] = this.#queued.values();
    if (stored === undefined) return undefined;
    const { subject, gateway, logPosition, payload } = stored;
    this.#queued.delete(subject);
    const former: FormerRows = new Map();
    this.#dropPage(subject, former);
    const isObsolete = logPosition > 0 && logPosition < (this.#logStarts.get(gateway) ?? 0);
    const page = payload.length === 0 || isObsolete ? undefined : readStatusPage(stored);
    if (page === undefined) return { page, former, marked: [] };
    this.#addPage(stored, page, former);
    const marks = [...page.workloads.flatMap(({ guestMark }) => guestMark ?? []), ...page.marks];
    return { page, former, marked: marks.flatMap((mark) => this.#setMark(gateway, mark) ?? []) };
  }

  /** Forgets everything, after STATUS was recreated or rolled back. */
  clear(): void {
    this.#queued.clear();
    this.#pages.clear();
    this.#entries.clear();
    this.#linksByKey.clear();
    this.#links.clear();
    this.#logStarts.clear();
  }

  /** Returns the row of a workload's latest session. */
  get(workload: string): StatusRow | undefined {
    let latest: StatusRow | undefined;
    for (const entry of this.#entries.get(workload) ?? []) {
      if (entry.link !== undefined && entry.session >= (latest?.session ?? 0)) latest = entry;
    }
    return latest;
  }

  /** The workloads that any page names. */
  get workloads(): Iterable<string> {
    return this.#entries.keys();
  }

  /** The sessions that have a row. */
  get links(): Iterable<Readonly<AgentLink>> {
    return this.#links.keys();
  }

  get pages(): StoredStatusPage[] {
    return Array.from(this.#pages.values(), ({ page }) => page);
  }

  /** The workloads that have a row or a removal on a page. */
  workloadsOn({ subject }: StoredStatusPage): readonly string[] {
    return this.#pages.get(subject)?.workloads ?? [];
  }

  #addPage(page: StoredStatusPage, read: StatusPage, former: FormerRows): void {
    for (const status of read.workloads) {
      const link = this.#holdLink(status, page, read.seenUnixMs);
      this.#put(status.workload, toStatusRow(status, page, link), former);
    }
    for (const workload of read.removed) this.#put(workload, { page }, former);
    const workloads = [...read.workloads.map(({ workload }) => workload), ...read.removed];
    this.#pages.set(page.subject, { page, workloads });
    this.#trimLog(page.gateway, Number(read.logStart), former);
  }

  /** Returns the mark's session, or undefined if that has no row. */
  #setMark(gateway: string, mark: GuestMark): AgentLink | undefined {
    const link = this.#linksByKey.get(linkKey(gateway, mark.host, mark.hostSession));
    if (link !== undefined) link.mark = mark;
    return link;
  }

  /** Delete markers expire, so a reader that was disconnected may have missed them. */
  #trimLog(gateway: string, start: number, former: FormerRows): void {
    if (start <= (this.#logStarts.get(gateway) ?? 0)) return;
    this.#logStarts.delete(gateway);
    this.#logStarts.set(gateway, start);
    const [oldest = ""] = this.#logStarts.keys();
    if (this.#logStarts.size > MAX_LOG_STARTS) this.#logStarts.delete(oldest);
    for (const { page } of this.#pages.values()) {
      if (isInLog(page, gateway) && page.logPosition < start) this.#dropPage(page.subject, former);
    }
  }

  #put(workload: string, entry: StatusRow | Removal, former: FormerRows): void {
    const { gateway, logPosition } = entry.page;
    if (!former.has(workload)) former.set(workload, this.get(workload));
    const entries = this.#entries.get(workload) ?? [];
    const rival = logPosition > 0 ? entries.find(({ page }) => isInLog(page, gateway)) : undefined;
    if (rival !== undefined && rival.page.logPosition > logPosition) {
      this.#releaseLink(entry.link);
      return;
    }
    this.#releaseLink(rival?.link);
    this.#entries.set(workload, entries.filter((each) => each !== rival).concat(entry));
  }

  #dropPage(subject: string, former: FormerRows): void {
    const { page, workloads = [] } = this.#pages.get(subject) ?? {};
    this.#pages.delete(subject);
    for (const workload of workloads) {
      const entries = this.#entries.get(workload) ?? [];
      const at = entries.findIndex((entry) => entry.page === page);
      if (at < 0) continue;
      if (!former.has(workload)) former.set(workload, this.get(workload));
      this.#releaseLink(entries[at]?.link);
      if (entries.length === 1) this.#entries.delete(workload);
      else this.#entries.set(workload, entries.toSpliced(at, 1));
    }
  }

  /** Returns the session of a row, updated with what the row says about it. */
  #holdLink(status: WorkloadStatus, page: StoredStatusPage, pageUnixMs: bigint): AgentLink {
    const workload = status.host || status.workload;
    const key = linkKey(page.gateway, workload, status.hostSession || status.session);
    const link = this.#linksByKey.get(key) ?? {
      workload,
      seenUnixMs: 0,
      seenMs: 0,
      writtenMs: 0,
      guestFlowsUntilS: 0,
      mark: undefined,
    };
    const use = this.#links.get(link) ?? { key, rows: 0 };
    use.rows += 1;
    this.#linksByKey.set(key, link);
    this.#links.set(link, use);
    link.writtenMs = page.writtenMs;
    link.seenUnixMs = Number(status.seenUnixMs);
    link.seenMs = page.writtenMs - Number(pageUnixMs - status.seenUnixMs);
    if (status.host === "") link.guestFlowsUntilS = Number(status.guestFlowsUntilUnixS);
    return link;
  }

  #releaseLink(link: AgentLink | undefined): void {
    const use = link && this.#links.get(link);
    if (link === undefined || use === undefined) return;
    use.rows -= 1;
    if (use.rows > 0) return;
    this.#links.delete(link);
    this.#linksByKey.delete(use.key);
  }
}

function linkKey(gateway: string, workload: string, session: bigint): string {
  return `${gateway} ${workload} ${session}`;
}

function isInLog(page: StoredStatusPage, gateway: string): boolean {
  return page.logPosition > 0 && page.gateway === gateway;
}
