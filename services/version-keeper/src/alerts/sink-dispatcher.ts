import { create } from "@bufbuild/protobuf";
import type { Context, Task } from "@ringwall/actor";
import { backoffMs } from "@ringwall/basics";
import {
  type AlertSinkStatus,
  AlertSinkStatusSchema,
  type QueuedAlert,
  type StoredAlertSink,
} from "@ringwall/wire";
import { dequeue } from "./alert-queue.ts";
import type { AlertStore } from "./alert-store.ts";
import { decodeDestination } from "./destination.ts";
import { resultOf, type WebhookResult, type Webhooks } from "./webhooks.ts";

/** Signalled when a request has ended, so that its outcome is stored at once. */
export const ALERTS_SIGNAL = "alerts";

const FIRST_RETRY_MS = 1000;
const MAX_RETRY_MS = 5 * 60_000;
const MAX_RETRY_AFTER_MS = 30 * 60_000;
const MAX_REFRESH_INTERVAL_MS = 60_000;
/** How often an idle sink is checked against the server's settings. */
const CHECK_INTERVAL_MS = 10_000;
const MAX_REQUESTS = 32;

interface Attempts {
  isBusy: boolean;
  failures: number;
  /** Monotonic times of the next delivery, refresh and check. */
  retryMs: number;
  refreshMs: number;
  checkMs: number;
  /** Why the server's settings rule out this sink; empty if they do not. */
  settingsProblem: string;
}

/** Delivers each sink's notifications in order. A failing sink backs off and delays no other. */
export class SinkDispatcher {
  readonly #tasks: Context;
  readonly #store: AlertStore;
  readonly #webhooks: Webhooks;
  readonly #refreshIntervalMs: number;
  /** A sink whose URL or format changes is a new object, and so starts without a back-off. */
  readonly #attempts = new WeakMap<StoredAlertSink, Attempts>();
  #requests = 0;

  constructor(tasks: Context, store: AlertStore, webhooks: Webhooks, alertDelayMs: number) {
    this.#tasks = tasks;
    this.#store = store;
    this.#webhooks = webhooks;
    this.#refreshIntervalMs = Math.min(alertDelayMs, MAX_REFRESH_INTERVAL_MS);
  }

  /** Starts the deliveries, refreshes and checks that are due. */
  dispatch(): void {
    const { monotonicMs } = this.#tasks.moment();
    const { sinks, queue } = this.#store.state;
    for (const sink of sinks) {
      const attempts = this.#attemptsOf(sink);
      if (attempts.isBusy || this.#requests >= MAX_REQUESTS) continue;
      const next = queue.find((queued) => queued.sinks.includes(sink.name));
      const maySend = monotonicMs >= attempts.retryMs;
      const needsRefresh = decodeDestination(sink.url).format === "alertmanager";
      if (maySend && next !== undefined) {
        this.#tasks.start(this.#exclusively(attempts, this.#deliver(sink, next)));
      } else if (monotonicMs >= attempts.checkMs) {
        attempts.checkMs = monotonicMs + CHECK_INTERVAL_MS;
        this.#tasks.start(this.#exclusively(attempts, this.#check(sink)));
      } else if (maySend && needsRefresh && monotonicMs >= attempts.refreshMs) {
        attempts.refreshMs = monotonicMs + this.#refreshIntervalMs;
        this.#tasks.start(this.#exclusively(attempts, this.#refresh(sink)));
      }
    }
  }

  /** Posts one body and records the outcome. A success also ends the sink's back-off. */
  *post(sink: StoredAlertSink, body: string): Task<WebhookResult> {
    const result = yield* resultOf(this.#webhooks.post(sink.url, body));
    const { out, moment } = this.#tasks;
    out.count("ringwall_alert_deliveries_total", { result: result.ok ? "delivered" : "failed" });
    if (result.ok) {
      if (sink.problem !== "") out.log("info", "alert sink recovered", { sink: sink.name });
      sink.deliveredUnixMs = BigInt(Math.trunc(moment().wallMs));
      Object.assign(this.#attemptsOf(sink), { failures: 0, retryMs: 0, settingsProblem: "" });
    } else if (result.reason !== sink.problem) {
      out.log("warn", `alert delivery failed: ${result.reason}`, { sink: sink.name });
    }
    sink.problem = result.ok ? "" : result.reason;
    return result;
  }

  /** Returns the health of every sink. */
  statuses(): AlertSinkStatus[] {
    const { sinks, queue } = this.#store.state;
    return sinks.map((sink) =>
      create(AlertSinkStatusSchema, {
        name: sink.name,
        problem: this.#attemptsOf(sink).settingsProblem || sink.problem,
        queued: queue.filter((queued) => queued.sinks.includes(sink.name)).length,
        dropped: sink.dropped,
        deliveredUnixMs: sink.deliveredUnixMs,
      }),
    );
  }

  *#exclusively(attempts: Attempts, request: Task<void>): Task<void> {
    attempts.isBusy = true;
    this.#requests += 1;
    yield* request;
    attempts.isBusy = false;
    this.#requests -= 1;
  }

  *#check(sink: StoredAlertSink): Task<void> {
    const result = yield* resultOf(this.#webhooks.check(sink.url));
    this.#attemptsOf(sink).settingsProblem = result.ok ? "" : result.reason;
  }

  *#deliver(sink: StoredAlertSink, queued: QueuedAlert): Task<void> {
    const result = yield* this.post(sink, queued.body);
    if (result.ok || result.isFinal) {
      if (!result.ok) sink.dropped += 1;
      dequeue(this.#store.state, queued, sink.name);
    } else {
      this.#backOff(sink, result.retryAfterMs);
    }
    this.#tasks.signal(ALERTS_SIGNAL);
  }

  /** Sends the firing alerts again: Alertmanager expires them, and forgets them when it restarts. */
  *#refresh(sink: StoredAlertSink): Task<void> {
    const firing = this.#store.state.firing.filter(({ sinks }) => sinks.includes(sink.name));
    for (const body of firing.map((alert) => alert.body)) {
      const result = yield* this.post(sink, body);
      if (!result.ok && !result.isFinal) return this.#backOff(sink, result.retryAfterMs);
    }
  }

  #backOff(sink: StoredAlertSink, retryAfterMs = 0): void {
    const attempts = this.#attemptsOf(sink);
    const delayMs = Math.max(
      backoffMs(attempts.failures, FIRST_RETRY_MS, MAX_RETRY_MS),
      Math.min(retryAfterMs, MAX_RETRY_AFTER_MS),
    );
    attempts.failures += 1;
    attempts.retryMs = this.#tasks.moment().monotonicMs + delayMs;
  }

  #attemptsOf(sink: StoredAlertSink): Attempts {
    const fresh = {
      isBusy: false,
      failures: 0,
      retryMs: 0,
      refreshMs: 0,
      checkMs: 0,
      settingsProblem: "",
    };
    const attempts = this.#attempts.get(sink) ?? fresh;
    this.#attempts.set(sink, attempts);
    return attempts;
  }
}
