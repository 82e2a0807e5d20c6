import type { FlowsStored } from "@ringwall/wire";
import { rateLimitDelayMs } from "./flow-collector.ts";
import type { DayPage } from "./journal/day-page.ts";
import type { DayReport } from "./journal/day-report.ts";
import { PageChanges } from "./journal/page-changes.ts";
import type { Transmission } from "./journal/page-messages.ts";

/** A watermark for the flow pages sent so far. */
export interface FlowWatermark {
  /** Id of the latest send that contained new flows for the current day. */
  readonly id: bigint;
  /** Unix time in seconds up to which every new flow is in that send or an earlier one. */
  readonly untilS: number;
}

/** The control plane's acknowledgement of a page. */
export type StoredPage = Pick<FlowsStored, "day" | "id" | "isBase">;

/** Interval at which an unchanged page is resent. */
const RESEND_INTERVAL_MS = 3_600_000;
/** Delay before a page is resent because a gap grew or the policy changed. */
const UPDATE_RESEND_MS = 600_000;
/** Initial backoff before an unacknowledged page is resent. It doubles with each attempt. */
const RETRY_MS = 120_000;
/** The counts of a workload with routes show how its calls are split, so they are resent when they have doubled. */
const MIN_CALLS_TO_RESEND = 16;
/** Approximate encoded size of a flow, on the wire and on disk. */
const FLOW_BYTES = 45;

/** The state of a page when it was last sent. */
interface SentPage {
  readonly id: bigint;
  readonly atMs: number;
  readonly news: string;
  readonly longer: number;
  /** The number of outbound connections, if the workload has routes. */
  readonly calls: number;
  /** Digest of the policy that its flows were evaluated against. */
  readonly policyDigest: string | undefined;
  /** Delay until the page is resent even if it is unchanged. */
  readonly againMs: number;
  /** The least delay until the whole page is sent. */
  readonly restMs: number;
  readonly changes: PageChanges;
}

/** A workload's pages at one moment. */
export interface PagesToSend {
  readonly reports: readonly DayReport[];
  /** Today is not necessarily the last page, because the clock may have been ahead. */
  readonly today: DayPage | undefined;
  readonly policyDigest: string | undefined;
  readonly hasRoutes?: boolean | undefined;
  /** Monotonic time. */
  readonly atMs: number;
}

/** Decides when one workload's pages are sent and resent, and keeps the watermark for them. */
export class SendSchedule {
  readonly #nextId: () => bigint;
  readonly #sent = new Map<number, SentPage>();
  #watermark: FlowWatermark;

  constructor(nextId: () => bigint) {
    this.#nextId = nextId;
    // Start with a fresh watermark, so that pages sent by a previous process are not taken as
    // complete.
    this.#watermark = { id: nextId(), untilS: 0 };
  }

  get watermark(): FlowWatermark {
    return this.#watermark;
  }

  /** Returns the reports that are due with their page ids, and counts them as sent. */
  takeDue({ reports, today, policyDigest, hasRoutes, atMs }: PagesToSend): Transmission[] {
    const due: Transmission[] = [];
    for (const day of this.#sent.keys())
      if (!reports.some(({ inbound }) => inbound.day === day)) this.#sent.delete(day);
    for (const report of reports) {
      const { inbound: page, news, longer } = report;
      const sent = this.#sent.get(page.day);
      const isNews = sent?.news !== news;
      const changes = sent?.changes ?? new PageChanges();
      const hasBase = changes.baseId !== 0n;
      const restMs = hasBase ? 0 : (sent?.restMs ?? 0);
      const isSame = sent?.longer === longer && sent.policyDigest === policyDigest;
      const againMs = Math.min(sent?.againMs ?? RETRY_MS, isSame ? Infinity : UPDATE_RESEND_MS);
      const calls = hasRoutes ? countConnections(report.outbound) : 0;
      const hasDoubled = calls >= Math.max(MIN_CALLS_TO_RESEND, 2 * (sent?.calls ?? 0));
      // A page that was sent before the first policy has no verdicts.
      const hasFirstVerdicts = sent?.policyDigest === undefined && policyDigest !== undefined;
      const pauseMs = isNews || hasDoubled || hasFirstVerdicts ? restMs : Math.max(restMs, againMs);
      if (sent !== undefined && atMs - sent.atMs < pauseMs) continue;
      const id = this.#nextId();
      const retryMs = isNews ? RETRY_MS : Math.min(againMs * 2 || RETRY_MS, RESEND_INTERVAL_MS);
      // If changes are not acknowledged, their base may be lost, so the whole page follows at once.
      // Outbound flows do not count. They would delay inbound evidence on hosts that call many addresses.
      const delays = hasBase
        ? { againMs: 0, restMs: 0 }
        : { againMs: retryMs, restMs: rateLimitDelayMs(page.flows.size * FLOW_BYTES) };
      this.#sent.set(page.day, { id, atMs, news, longer, calls, policyDigest, changes, ...delays });
      if (isNews && page === today) this.#watermark = { ...this.#watermark, id };
      due.push({ report, id, changes });
    }
    if (reports.every((report) => this.isSent(report))) {
      this.#watermark = { ...this.#watermark, untilS: today?.untilS ?? 0 };
    }
    return due;
  }

  /** Handles the acknowledgement of a page. Returns false if that page is not the last one sent. */
  acknowledge({ day, id, isBase }: StoredPage): boolean {
    const sent = this.#sent.get(day);
    if (sent?.id !== id) return false;
    if (isBase) sent.changes.baseId = id;
    this.#sent.set(day, { ...sent, againMs: RESEND_INTERVAL_MS });
    return true;
  }

  /** True if the report has had no relevant change since it was last sent. */
  isSent({ inbound, news, longer }: DayReport): boolean {
    const sent = this.#sent.get(inbound.day);
    return sent?.news === news && sent.longer === longer;
  }
}

function countConnections(page: DayPage | undefined): number {
  let sum = 0;
  for (const { connections } of page?.flows.values() ?? []) sum += connections;
  return sum;
}
