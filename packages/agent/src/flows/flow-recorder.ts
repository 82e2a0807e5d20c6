import type { Clock } from "@ringwall/actor";
import { FlowGapKind, type FlowPage, RuleDirection } from "@ringwall/wire";
import { AgentError } from "../errors.ts";
import type { AgentLog } from "../host/agent-log.ts";
import type { AlwaysAccept } from "../nftables/baseline.ts";
import type { PolicyRecord } from "../record.ts";
import type { FlowWatermark } from "../session/contract.ts";
import { DAY_S, DayPage, dayOf } from "./day-page.ts";
import { type DayReport, dayReport } from "./day-report.ts";
import { evaluateFlows } from "./evaluate-flows.ts";
import {
  type DirectionSource,
  FlowCollector,
  type RecordingStep,
  rateLimitDelayMs,
} from "./flow-collector.ts";
import { FlowJournal } from "./flow-journal.ts";
import { encodePageParts } from "./page-messages.ts";
import type { FlowKey } from "./parse-flow-table.ts";
import { withDialledPorts } from "./redirected-flows.ts";

/** Normal interval between readings of the kernel's flow table. */
const READ_MS = 60_000;
/**
 * Maximum interval between readings. Checks of a draft policy wait no longer than this for flows.
 */
const SLOWEST_READ_MS = 120_000;
/** Interval at which an unchanged page is resent. */
const RESEND_INTERVAL_MS = 3_600_000;
/** Delay before a page is resent because a gap grew or the policy changed. */
const UPDATE_RESEND_MS = 600_000;
/** Initial backoff before an unacknowledged page is resent. It doubles with each attempt. */
const RETRY_MS = 120_000;
/** Delay between page parts, so that policies and acknowledgements are not held up. */
const PART_PAUSE_MS = 100;
/**
 * Ratio of the reading interval to a reading's duration. It targets 1% of a core, so slow hosts are
 * read less often.
 */
const READ_INTERVAL_RATIO = 100;
/** Maximum time that `stop` waits for a reading in progress. */
const STOP_MS = 2000;
/** Margin for the midnight reading, because timers may fire slightly early. */
const AFTER_MIDNIGHT_MS = 5;
/** Approximate encoded size of a flow, on the wire and on disk. */
const FLOW_BYTES = 45;

/** The sources of a host's flows. `kernel` and `file` are those of inbound flows. */
export interface FlowSource extends DirectionSource {
  /** Without it, pages report that outbound flows are not recorded. */
  readonly outbound?: DirectionSource;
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
  readonly news: string;
  readonly longer: number;
  /** Digest of the policy that its flows were evaluated against. */
  readonly judge: string | undefined;
  /** Delay until the page is resent even if it is unchanged. */
  readonly againMs: number;
}

/**
 * Records a workload's flows in the background. A failure here causes a gap in the flow
 * data, and never affects the policy.
 */
export class FlowRecorder {
  readonly #deps: FlowRecorderDeps;
  readonly #inbound: FlowCollector | undefined;
  readonly #outbound: FlowCollector | undefined;
  /** Assigns page ids when no kernel records flows. */
  readonly #emptyJournal = new FlowJournal("");
  #cancel: (() => void) | undefined;
  #running: Promise<void>;
  #isStopped = false;
  /** The components that are currently failing, so that each failure is logged once. */
  readonly #failing = new Set<string>();
  readonly #sent = new Map<number, SentPage>();
  #blank: DayPage | undefined;
  #watermark: FlowWatermark = { id: 0n, untilS: 0 };

  constructor(parts: FlowRecorderDeps) {
    this.#deps = parts;
    const collector = (direction: string, source: DirectionSource | undefined) =>
      source &&
      new FlowCollector(source, parts.clock, (step, work) => this.#try(step, work, direction));
    this.#inbound = collector("inbound", parts.source);
    this.#outbound = collector("outbound", parts.source?.outbound);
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
    // The outbound page of today must stay too, even if its journal has already begun the next day.
    if (page === undefined || page === this.#journal.today) return;
    if (!this.#isSent(this.#reportOf(page))) return;
    for (const { journal } of this.#collectors) journal.dropPage(day);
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
    if (!isLate) for (const collector of this.#collectors) await collector.save();
  }

  /** Inbound comes first, so that a successful outbound reading is never the older one. */
  get #collectors(): readonly FlowCollector[] {
    return [this.#inbound, this.#outbound].filter((each) => each !== undefined);
  }

  /** The inbound journal. It assigns page ids, and its days are the days that are sent. */
  get #journal(): FlowJournal {
    return this.#inbound?.journal ?? this.#emptyJournal;
  }

  async #start(): Promise<void> {
    const { clock, send, source } = this.#deps;
    for (const collector of this.#collectors) await collector.load(source?.boot ?? "");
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
    for (const collector of this.#collectors) await collector.read();
    const tookMs = clock.monotonicMs() - beganMs;
    // All hosts start a new day at the same moment, so sending is deferred by a random delay.
    const isNextDay = day !== undefined && day !== this.#journal.today?.day;
    if (!isNextDay) await this.#try("page", () => this.#sendDue());
    for (const collector of this.#collectors) await collector.saveIfDue();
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
      const { day } = page;
      const report = this.#reportOf(page);
      const { news, longer } = report;
      const sent = this.#sent.get(day);
      const isNews = sent?.news !== news;
      // Outbound flows do not count. They would delay inbound evidence on hosts that call many addresses.
      const restMs = rateLimitDelayMs(page.flows.size * FLOW_BYTES);
      const againMs =
        sent?.longer === longer && sent.judge === judge ? sent.againMs : UPDATE_RESEND_MS;
      const pauseMs = isNews ? restMs : Math.max(restMs, againMs);
      if (sent !== undefined && atMs - sent.atMs < pauseMs) continue;
      const id = this.#journal.nextId(clock.wallMs());
      const nextMs = isNews ? RETRY_MS : Math.min(againMs * 2, RESEND_INTERVAL_MS);
      this.#sent.set(day, { id, atMs, news, longer, judge, againMs: nextMs });
      if (isNews && page === today) this.#watermark = { ...this.#watermark, id };
      parts.push(...this.#encodeWithVerdicts(report, id));
    }
    if (pages.every((page) => this.#isSent(this.#reportOf(page))))
      this.#watermark = { ...this.#watermark, untilS: today?.untilS ?? 0 };
    send(this.#watermark);
    for (const part of parts) {
      if (this.#isStopped) return;
      send(this.#watermark, part);
      if (part !== parts.at(-1)) await this.#pause(PART_PAUSE_MS);
    }
  }

  #reportOf(page: DayPage): DayReport {
    // Without a kernel, the gap that covers the day applies to both directions.
    if (page === this.#blank) return dayReport(page, page);
    return dayReport(
      page,
      this.#outbound?.journal.pages.find(({ day }) => day === page.day),
    );
  }

  /** True if the report has had no relevant change since it was last sent. */
  #isSent({ inbound, news, longer }: DayReport): boolean {
    const sent = this.#sent.get(inbound.day);
    return sent?.news === news && sent.longer === longer;
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#deps.clock.after(delayMs, resolve));
  }

  #encodeWithVerdicts(report: DayReport, id: bigint): readonly FlowPage[] {
    const { policy, source } = this.#deps;
    const record = policy();
    if (record === undefined) return encodePageParts(report, id);
    const evaluate = (keys: readonly FlowKey[]) =>
      evaluateFlows(record.policy, source?.alwaysAccept ?? [], keys);
    const redirects = this.#inbound?.redirects;
    const isCovered = redirects !== undefined && report.inbound.fromS >= redirects.fromS;
    const inbound = isCovered
      ? withDialledPorts(report.inbound, redirects.flows, evaluate)
      : report.inbound;
    return encodePageParts({ ...report, inbound }, id, {
      record,
      inbound: evaluate(keysOf(inbound)),
      // Traffic that is always sent is not recorded, so no exemption applies.
      outbound: evaluateFlows(record.policy, [], keysOf(report.outbound), RuleDirection.OUTBOUND),
    });
  }

  /** Runs `work` and logs a failure. Returns the error message, or an empty string on success. */
  async #try(part: RecordingStep, work: () => Promise<void>, direction?: string): Promise<string> {
    const { count, log, workload } = this.#deps;
    const key = `${part} ${direction}`;
    const fields = { workload, part, ...(direction !== undefined && { direction }) };
    try {
      await work();
      if (this.#failing.delete(key)) log("info", "flow recording recovered", fields);
      return "";
    } catch (thrown) {
      const { message: fault } = AgentError.from(thrown, "backend-unavailable");
      count("agent_flow_faults_total", 1, { part });
      if (!this.#failing.has(key)) {
        log("warn", "flow recording failed; flow data may be incomplete", { ...fields, fault });
      }
      this.#failing.add(key);
      return fault;
    }
  }

  #nowS(): number {
    return Math.floor(this.#deps.clock.wallMs() / 1000);
  }
}

function keysOf(page: DayPage | undefined): readonly FlowKey[] {
  return [...(page?.flows.values() ?? [])].map(({ key }) => key);
}
