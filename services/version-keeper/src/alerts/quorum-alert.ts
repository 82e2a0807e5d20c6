import { Context, type Message, pause, type Task } from "@ringwall/actor";
import { Journal, type JournalFolder, type JournalFormat } from "@ringwall/bus";
import type { AlertSinkSpec } from "@ringwall/policy";
import { alertSubjects, findProblems } from "@ringwall/problems";
import { hasQuorum, type ServerReport } from "@ringwall/wire";
import { MAX_POLL_INTERVAL_MS } from "./alert-evaluator.ts";
import { MAX_SINKS } from "./alert-queue.ts";
import { encodeDestination } from "./destination.ts";
import { encodeNotification } from "./notification.ts";
import type { ObserverDeps } from "./observe.ts";
import { resultOf, type Webhooks } from "./webhooks.ts";

const EVENT = "quorum-lost";
const MAX_ROUND_INTERVAL_MS = 60_000;
const RESOLVE_ATTEMPTS = 10;

/** An alert that is not resolved yet. Its start identifies it. */
interface OpenAlert {
  readonly startedMs: number;
}

const FORMAT: JournalFormat<OpenAlert> = {
  name: "alerts.jsonl",
  isValue: ({ startedMs }) =>
    !Number.isNaN(new Date(Number(startedMs)).getTime()) && typeof startedMs === "number",
};

interface QuorumAlertDeps extends Pick<ObserverDeps, "context" | "infrastructure"> {
  readonly webhooks: Webhooks;
  readonly folder?: JournalFolder | undefined;
}

/**
 * Sends `quorum-lost`. Without a quorum no instance can own the sender's job or store a notification,
 * so each instance that sees the loss sends an alert of its own. It notes that in a journal on its
 * disk, to resolve the alert after a restart.
 */
export class QuorumAlert {
  readonly #deps: QuorumAlertDeps;
  readonly #journal: Journal<OpenAlert>;
  readonly #tasks: Context;
  #isLoaded = false;
  #isRunning = false;
  #polledMs = Number.NEGATIVE_INFINITY;

  constructor(deps: QuorumAlertDeps) {
    this.#deps = deps;
    this.#journal = new Journal(deps.context, deps.folder, FORMAT);
    this.#tasks = new Context(deps.context.outbox, deps.context.moment, "quorum-alert");
  }

  /** Routes a message. Returns true if it belongs to this alert. */
  handleMessage(message: Message): boolean {
    return this.#tasks.handleMessage(message);
  }

  /** Call after each step, with the last known sinks. */
  update(sinks: readonly AlertSinkSpec[]): void {
    const { monotonicMs } = this.#deps.context.moment();
    this.#journal.save();
    if (
      this.#isRunning ||
      sinks.length === 0 ||
      monotonicMs - this.#polledMs < MAX_POLL_INTERVAL_MS
    )
      return;
    this.#polledMs = monotonicMs;
    const report = this.#report();
    if (report === undefined) return;
    if (!this.#isLoaded) this.#journal.load();
    this.#isLoaded = true;
    const [open] = this.#journal.entries.values();
    if (open === undefined && report.quorum !== "lost") return;
    this.#isRunning = true;
    const subscribed = sinks
      .slice(0, MAX_SINKS)
      .filter(({ events = [] }) => events.length === 0 || events.includes(EVENT));
    this.#tasks.start(this.#run(subscribed, open), () => {
      this.#isRunning = false;
    });
  }

  #report(): ServerReport | undefined {
    return this.#deps.infrastructure?.().servers;
  }

  /** Sends a new alert, or continues `open`, until the quorum is back. */
  *#run(sinks: readonly AlertSinkSpec[], open: OpenAlert | undefined): Task<void> {
    const { options, environment, moment } = this.#deps.context;
    const intervalMs = Math.min(options.alertDelayMs, MAX_ROUND_INTERVAL_MS);
    if (open === undefined) yield* pause(options.alertDelayMs);
    let report = this.#report();
    if (report === undefined || (open === undefined && report.quorum !== "lost")) return;
    const startedMs = open?.startedMs ?? Math.trunc(moment().wallMs);
    this.#journal.set(String(startedMs), { startedMs });
    this.#journal.save();
    const alert = { environment, event: EVENT, startedMs, nowMs: startedMs } as const;
    const problems = findProblems({ servers: report });
    const firing = encodeNotification({
      ...alert,
      status: "firing",
      number: 1,
      subjects: new Map([
        ...alertSubjects("server-unhealthy", problems),
        ...alertSubjects(EVENT, problems),
      ]),
    });
    let pending = sinks;
    for (; report === undefined || !hasQuorum(report); report = this.#report()) {
      const failed = yield* this.#post(pending, firing.body);
      // Alertmanager expires an alert that is not repeated.
      pending = sinks.filter((sink) => failed.includes(sink) || sink.format === "alertmanager");
      yield* pause(intervalMs);
    }
    const nowMs = Math.trunc(moment().wallMs);
    const resolved = encodeNotification({
      ...alert,
      nowMs,
      status: "resolved",
      number: 2,
      subjects: new Map(),
    });
    pending = yield* this.#post(sinks, resolved.body);
    for (let attempts = 1; pending.length > 0 && attempts < RESOLVE_ATTEMPTS; attempts += 1) {
      yield* pause(intervalMs);
      pending = yield* this.#post(pending, resolved.body);
    }
    this.#journal.set(String(startedMs), undefined);
  }

  /** Returns the sinks that should get the body again. */
  *#post(sinks: readonly AlertSinkSpec[], body: string): Task<AlertSinkSpec[]> {
    const { out } = this.#tasks;
    const failed: AlertSinkSpec[] = [];
    for (const sink of sinks) {
      const result = yield* resultOf(this.#deps.webhooks.post(encodeDestination(sink), body));
      out.count("ringwall_alert_deliveries_total", { result: result.ok ? "delivered" : "failed" });
      if (result.ok) continue;
      out.log("warn", `alert delivery failed: ${result.reason}`, { sink: sink.name });
      if (!result.isFinal) failed.push(sink);
    }
    return failed;
  }
}
