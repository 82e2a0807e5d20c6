import type { Clock } from "@ringwall/actor";
import { FlowGapKind, type FlowPage } from "@ringwall/wire";
import { AgentError } from "../errors.ts";
import type { AgentLog } from "../host/agent-log.ts";
import type { AlwaysAccept } from "../nftables/baseline.ts";
import type { PolicyRecord } from "../record.ts";
import type { FlowWatermark } from "../session/contract.ts";
import { DAY_S, DayPage, dayOf } from "./day-page.ts";
import { evaluateFlows } from "./evaluate-flows.ts";
import { FlowJournal } from "./flow-journal.ts";
import { FLOW_TIMEOUT_S } from "./flow-table-script.ts";
import type { JournalFile } from "./journal-file.ts";
import type { KernelFlowTable } from "./kernel-flow-table.ts";
import { encodePageParts } from "./page-messages.ts";
import type { FlowKey, Redirects } from "./parse-flow-table.ts";
import { withDialledPorts } from "./redirected-flows.ts";

/** Normal interval between readings of the kernel's flow table. */
const READ_MS = 60_000;
/**
 * Maximum interval between readings. Checks of a draft policy wait no longer than this for flows.
 */
const SLOWEST_READ_MS = 120_000;
/** Interval between conntrack polls for open connections. */
const CONNTRACK_POLL_MS = 600_000;
/** Interval at which an unchanged page is resent. */
const RESEND_INTERVAL_MS = 3_600_000;
/** Delay before a page is resent because a gap grew or the policy changed. */
const UPDATE_RESEND_MS = 600_000;
/** Initial backoff before an unacknowledged page is resent. It doubles with each attempt. */
const RETRY_MS = 120_000;
/** Delay between page parts, so that policies and acknowledgements are not held up. */
const PART_PAUSE_MS = 100;
/** Interval at which the journal is saved when it has no urgent changes. */
const SAVE_MS = 600_000;
/**
 * Ratio of the reading interval to a reading's duration. It targets 1% of a core, so slow hosts are
 * read less often.
 */
const READ_INTERVAL_RATIO = 100;
/** Average rate limit in bytes per second, which makes large pages be sent and saved less often. */
const BYTES_PER_S = 2048;
/** Maximum time that `stop` waits for a reading in progress. */
const STOP_MS = 2000;
/** Margin for the midnight reading, because timers may fire slightly early. */
const AFTER_MIDNIGHT_MS = 5;
/** Approximate encoded size of a flow, on the wire and on disk. */
const FLOW_BYTES = 45;

/** The kernel table that a host's flows are read from, and the file that they are saved to. */
export interface FlowSource {
  readonly kernel: Pick<KernelFlowTable, "read" | "recreate" | "listOpenFlows">;
  readonly file: Pick<JournalFile, "load" | "save">;
  /** The kernel's boot id. A reboot loses everything that the kernel has recorded. */
  readonly boot: string;
  readonly alwaysAccept: readonly AlwaysAccept[];
  /** Interval between readings. Default: one minute, or up to two if readings are slow. */
  readonly readMs?: number;
}

/** The dependencies of a flow recorder. */
export interface FlowRecorderDeps {
  readonly workload: string;
  /**
   * Undefined if the backend does not use the kernel. Pages then report that there is no flow data.
   */
  readonly source: FlowSource | undefined;
  readonly clock: Clock;
  readonly log: AgentLog;
  readonly count: (name: string, by: number, labels: Readonly<Record<string, string>>) => void;
  /** Returns the installed policy. */
  readonly policy: () => PolicyRecord | undefined;
  /** True while a session is open, so that pages can be sent. */
  readonly isOpen: () => boolean;
  /** Sets the watermark that heartbeats carry from now on, and sends `part` if given. */
  readonly send: (reach: FlowWatermark, part?: FlowPage) => void;
}

/** The state of a page when it was last sent. */
interface SentPage {
  readonly id: bigint;
  readonly atMs: number;
  readonly news: number;
  readonly longer: number;
  /** Digest of the policy that its flows were evaluated against. */
  readonly judge: string | undefined;
  /** Delay until the page is resent even if it is unchanged. */
  readonly againMs: number;
}

/**
 * Records a workload's inbound flows in the background. A failure here causes a gap in the flow
 * data, and never affects the policy.
 */
export class FlowRecorder {
  readonly #deps: FlowRecorderDeps;
  #journal = new FlowJournal("");
  #cancel: (() => void) | undefined;
  #running: Promise<void>;
  #isStopped = false;
  /** The components that are currently failing, so that each failure is logged once. */
  readonly #failing = new Set<string>();
  readonly #sent = new Map<number, SentPage>();
  /**
   * Offset of the wall clock from the monotonic clock at the last reading, to detect clock jumps.
   */
  #offsetMs: number;
  #lastPoll = { atMs: Number.NEGATIVE_INFINITY, day: 0 };
  #saved = { atMs: Number.NEGATIVE_INFINITY, news: -1, bytes: 0 };
  #blank: DayPage | undefined;
  /** The local redirects of the last reading, and the Unix second from which that reading has all flows. */
  #redirects: { readonly flows: Redirects; readonly fromS: number } | undefined;
  #watermark: FlowWatermark = { id: 0n, untilS: 0 };

  constructor(parts: FlowRecorderDeps) {
    this.#deps = parts;
    this.#offsetMs = parts.clock.wallMs() - parts.clock.monotonicMs();
    this.#running = this.#start();
  }

  /**
   * Handles the acknowledgement that a page is stored. Drops the page if it is final for a finished
   * day.
   */
  onStored(day: number, id: bigint): void {
    const sent = this.#sent.get(day);
    if (sent?.id !== id) return;
    this.#sent.set(day, { ...sent, againMs: RESEND_INTERVAL_MS });
    const page = this.#journal.pages.find((each) => each.day === day);
    if (page !== undefined && this.#isSent(page)) this.#journal.dropPage(day);
  }

  /**
   * Stops recording and saves the journal. The kernel keeps counting for the next agent process.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancel?.();
    let isLate = false;
    await new Promise<void>((resolve) => {
      const cancel = this.#deps.clock.after(STOP_MS, () => {
        isLate = true;
        resolve();
      });
      void this.#running.then(() => {
        cancel();
        resolve();
      });
    });
    if (!isLate) await this.#save(this.#journal);
  }

  async #start(): Promise<void> {
    const { clock, send, source } = this.#deps;
    if (source !== undefined) {
      const { journal, fault } = await source.file.load(source.boot);
      this.#journal = journal;
      if (fault !== "") this.#reportFailure("disk", fault);
    }
    // Start with a fresh watermark, so that pages sent by a previous process are not taken as
    // complete.
    this.#watermark = { id: this.#journal.nextId(clock.wallMs()), untilS: 0 };
    send(this.#watermark);
    await this.#runCycle();
  }

  async #runCycle(): Promise<void> {
    const { clock, source } = this.#deps;
    const beganMs = clock.monotonicMs();
    const day = this.#journal.today?.day;
    if (source === undefined) this.#recordNoKernelGap();
    else await this.#read(source);
    const tookMs = clock.monotonicMs() - beganMs;
    // All hosts start a new day at the same moment, so sending is deferred by a random delay.
    const isNextDay = day !== undefined && day !== this.#journal.today?.day;
    if (!isNextDay) await this.#try("page", () => this.#sendDue());
    await this.#saveDue();
    if (this.#isStopped) return;
    const restMs =
      source?.readMs ?? Math.min(Math.max(READ_MS, tookMs * READ_INTERVAL_RATIO), SLOWEST_READ_MS);
    const pauseMs = isNextDay ? clock.random() * READ_MS : restMs;
    // Always take a reading at midnight, to close the day.
    const dayLeftMs = DAY_S * 1000 - (clock.wallMs() % (DAY_S * 1000)) + AFTER_MIDNIGHT_MS;
    this.#cancel = clock.after(Math.min(pauseMs, dayLeftMs), () => {
      this.#running = this.#runCycle();
    });
  }

  async #read(source: FlowSource): Promise<void> {
    await this.#try("kernel", async () => {
      const { reading, atS } = await source.kernel.read(() => this.#nowS());
      const { clock } = this.#deps;
      const offsetMs = clock.wallMs() - clock.monotonicMs();
      const aheadS = (offsetMs - this.#offsetMs) / 1000;
      this.#offsetMs = offsetMs;
      const isWhole = this.#journal.addReading(reading, atS, aheadS);
      this.#redirects = reading.redirects && {
        flows: reading.redirects,
        fromS: atS - FLOW_TIMEOUT_S,
      };
      if (!isWhole) await source.kernel.recreate(() => this.#nowS());
    });
    const { today } = this.#journal;
    const nowMs = this.#deps.clock.monotonicMs();
    if (today === undefined) return;
    if (nowMs - this.#lastPoll.atMs < CONNTRACK_POLL_MS && today.day === this.#lastPoll.day) return;
    this.#lastPoll = { atMs: nowMs, day: today.day };
    const nowS = this.#nowS();
    const words = await this.#try("conntrack", async () => {
      this.#journal.recordOpenFlows(await source.kernel.listOpenFlows(), nowS);
    });
    if (words !== "") this.#journal.recordPollFailure(words, nowS);
  }

  /**
   * Marks the day as a gap when no kernel counts flows, so that it is not mistaken for a day
   * without traffic.
   */
  #recordNoKernelGap(): void {
    const nowS = this.#nowS();
    const day = dayOf(nowS);
    if (this.#blank?.day !== day) this.#blank = new DayPage(day, nowS);
    this.#blank.untilS = nowS;
    const gap = { kind: FlowGapKind.NO_KERNEL, fromS: day * DAY_S, toS: nowS };
    this.#blank.addGap({ ...gap, lost: 0, detail: "" });
  }

  async #sendDue(): Promise<void> {
    const { clock, isOpen, policy, send } = this.#deps;
    if (!isOpen()) return;
    const judge = policy()?.digest;
    const atMs = clock.monotonicMs();
    const pages = this.#blank === undefined ? this.#journal.pages : [this.#blank];
    // Today is not necessarily the last page, because the clock may have been ahead.
    const today = this.#blank ?? this.#journal.today;
    const parts: FlowPage[] = [];
    for (const page of pages) {
      const { day, news, longer } = page;
      const sent = this.#sent.get(day);
      const isNews = sent?.news !== news;
      const restMs = rateLimitDelayMs(page.flows.size * FLOW_BYTES);
      const againMs =
        sent?.longer === longer && sent.judge === judge ? sent.againMs : UPDATE_RESEND_MS;
      const pauseMs = isNews ? restMs : Math.max(restMs, againMs);
      if (sent !== undefined && atMs - sent.atMs < pauseMs) continue;
      const id = this.#journal.nextId(clock.wallMs());
      const nextMs = isNews ? RETRY_MS : Math.min(againMs * 2, RESEND_INTERVAL_MS);
      this.#sent.set(day, { id, atMs, news, longer, judge, againMs: nextMs });
      if (isNews && page === today) this.#watermark = { ...this.#watermark, id };
      parts.push(...this.#encodeWithVerdicts(page, id));
    }
    if (pages.every((page) => this.#isSent(page)))
      this.#watermark = { ...this.#watermark, untilS: today?.untilS ?? 0 };
    send(this.#watermark);
    for (const part of parts) {
      if (this.#isStopped) return;
      send(this.#watermark, part);
      if (part !== parts.at(-1)) await this.#pause(PART_PAUSE_MS);
    }
  }

  /** True if the page has had no relevant change since it was last sent. */
  #isSent({ day, news, longer }: DayPage): boolean {
    const sent = this.#sent.get(day);
    return sent?.news === news && sent.longer === longer;
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#deps.clock.after(delayMs, resolve));
  }

  #encodeWithVerdicts(page: DayPage, id: bigint): readonly FlowPage[] {
    const { policy, source } = this.#deps;
    const record = policy();
    if (record === undefined) return encodePageParts(page, id);
    const judge = (keys: readonly FlowKey[]) =>
      evaluateFlows(record.policy, source?.alwaysAccept ?? [], keys);
    const redirects = this.#redirects;
    const isCovered = redirects !== undefined && page.fromS >= redirects.fromS;
    const sent = isCovered ? withDialledPorts(page, redirects.flows, judge) : page;
    const judgements = judge([...sent.flows.values()].map(({ key }) => key));
    return encodePageParts(sent, id, { record, judgements });
  }

  async #saveDue(): Promise<void> {
    const { atMs, news, bytes } = this.#saved;
    const isNews = changeCountOf(this.#journal) !== news;
    const restMs = this.#deps.clock.monotonicMs() - atMs;
    if (restMs >= (isNews ? rateLimitDelayMs(bytes) : SAVE_MS)) await this.#save(this.#journal);
  }

  async #save(journal: FlowJournal): Promise<void> {
    const { clock, source } = this.#deps;
    if (source === undefined) return;
    await this.#try("disk", async () => {
      const news = changeCountOf(journal);
      const bytes = await source.file.save(journal);
      this.#saved = { atMs: clock.monotonicMs(), news, bytes };
    });
  }

  /** Runs `work` and logs a failure. Returns the error message, or an empty string on success. */
  async #try(part: string, work: () => Promise<void>): Promise<string> {
    const { log, workload } = this.#deps;
    try {
      await work();
      if (this.#failing.delete(part)) log("info", "flow recording recovered", { workload, part });
      return "";
    } catch (thrown) {
      const { message } = AgentError.from(thrown, "backend-unavailable");
      this.#reportFailure(part, message);
      return message;
    }
  }

  #reportFailure(part: string, fault: string): void {
    const { count, log, workload } = this.#deps;
    count("agent_flow_faults_total", 1, { part });
    if (this.#failing.has(part)) return;
    this.#failing.add(part);
    log("warn", "flow recording failed; flow data may be incomplete", { workload, part, fault });
  }

  #nowS(): number {
    return Math.floor(this.#deps.clock.wallMs() / 1000);
  }
}

/** Returns the rate-limit delay in milliseconds after sending or saving this many bytes. */
function rateLimitDelayMs(bytes: number): number {
  return Math.min((bytes * 1000) / BYTES_PER_S, RESEND_INTERVAL_MS);
}

function changeCountOf({ pages }: FlowJournal): number {
  return pages.reduce((sum, { day, news }) => sum + day + news, 0);
}
