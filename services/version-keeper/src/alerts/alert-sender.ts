import { create } from "@bufbuild/protobuf";
import {
  attempt,
  Context,
  EffectFailed,
  type Message,
  pause,
  type Task,
  waitForSignal,
} from "@ringwall/actor";
import { ApiFailure, type JournalFolder, Operations } from "@ringwall/bus";
import type { HeadTree } from "@ringwall/config-tree";
import type { AlertSinkSpec } from "@ringwall/policy";
import { type AlertStatus, AlertStatusSchema, type CallResponseInit } from "@ringwall/wire";
import { failureCounter } from "../failure-counter.ts";
import { AlertEvaluator, MAX_POLL_INTERVAL_MS } from "./alert-evaluator.ts";
import { setSinks, trimQueue } from "./alert-queue.ts";
import { AlertStore } from "./alert-store.ts";
import { FleetObserver } from "./fleet-observer.ts";
import { encodeNotification } from "./notification.ts";
import { type ObserverDeps, observe } from "./observe.ts";
import { QuorumAlert } from "./quorum-alert.ts";
import { ALERTS_SIGNAL, SinkDispatcher } from "./sink-dispatcher.ts";
import type { Webhooks } from "./webhooks.ts";

const RETRY_MS = 1000;
const RESTART_MS = 10_000;
const HEAD_POLL_INTERVAL_MS = 50;
const MAX_CONCURRENT_TESTS = 4;
const NO_SINKS: readonly AlertSinkSpec[] = [];

interface SenderDeps extends ObserverDeps {
  readonly head: HeadTree;
  readonly webhooks: Webhooks;
  readonly folder?: JournalFolder | undefined;
}

/** The parts that exist only while this instance is the sender. */
interface Active {
  readonly dispatcher: SinkDispatcher;
  isLoaded: boolean;
}

/**
 * Sends alerts while this instance owns the job. Its tasks run in contexts of their own, and
 * nothing that delivers a policy waits for them. Without sinks it follows no stream.
 */
export class AlertSender {
  readonly #deps: SenderDeps;
  readonly #tasks: Context;
  /** Holds the fleet observer's readers. */
  readonly #readers: Context;
  readonly #store: AlertStore;
  readonly #quorum: QuorumAlert;
  /** The sinks of the last tree that this instance read while it was not held. */
  #sinks: readonly AlertSinkSpec[] | undefined;
  /** Empty unless some of the sinks are not used. */
  #sinksProblem = "";
  #active: Active | undefined;

  constructor(deps: SenderDeps) {
    const { outbox, moment } = deps.context;
    this.#deps = deps;
    this.#tasks = new Context(outbox, moment, "alerts");
    this.#readers = new Context(outbox, moment, "alert-readers");
    this.#store = new AlertStore(deps.context);
    this.#quorum = new QuorumAlert(deps);
  }

  /** Makes the metrics exist from startup. */
  initMetrics(): void {
    const { outbox } = this.#deps.context;
    outbox.gauge("ringwall_alert_sinks_failing", 0);
    for (const result of ["delivered", "failed"]) {
      outbox.count("ringwall_alert_deliveries_total", { result }, 0);
    }
  }

  /** Routes a message. Returns true if it belongs to the sender. */
  handleMessage(message: Message): boolean {
    return (
      this.#tasks.handleMessage(message) ||
      this.#readers.handleMessage(message) ||
      this.#quorum.handleMessage(message)
    );
  }

  /** Call after each step, with whether this instance owns the job. */
  update(isOwner: boolean): void {
    const { held, head, context } = this.#deps;
    const configuration = held.isClear ? head.configuration : undefined;
    const sinks =
      configuration === undefined ? this.#sinks : (configuration.alertSinks ?? NO_SINKS);
    if (sinks !== this.#sinks) {
      this.#sinks = sinks;
      this.#tasks.signal(ALERTS_SIGNAL);
    }
    this.#quorum.update(sinks ?? NO_SINKS);
    if (isOwner && held.isKnown && this.#active === undefined) {
      this.#start();
    } else if (!isOwner && this.#active !== undefined) {
      this.#active = undefined;
      this.#tasks.dropAll();
      this.#readers.dropAll();
      context.outbox.gauge("ringwall_alert_sinks_failing", 0);
    }
  }

  /** Returns undefined unless this instance is the sender and there are sinks. */
  status(): AlertStatus | undefined {
    const { state, problem } = this.#store;
    if (this.#active?.isLoaded !== true || state.sinks.length === 0) return undefined;
    const firing = state.firing.map(({ event }) => event).sort();
    return create(AlertStatusSchema, {
      sinks: this.#active.dispatcher.statuses(),
      firing,
      problem: problem || this.#sinksProblem,
    });
  }

  /** True if the configuration has a sink, whichever instance sends the alerts. */
  get hasSinks(): boolean {
    return (this.#sinks?.length ?? 0) > 0;
  }

  #start(): void {
    const { context, webhooks } = this.#deps;
    const dispatcher = new SinkDispatcher(
      this.#tasks,
      this.#store,
      webhooks,
      context.options.alertDelayMs,
    );
    const active = { dispatcher, isLoaded: false };
    this.#active = active;
    const { names } = context;
    const operations = new Operations({
      names,
      context: this.#tasks,
      most: MAX_CONCURRENT_TESTS,
      failed: failureCounter(context),
    });
    operations.add("config.test-alert", ({ sink }) => this.#test(active, sink));
    operations.open();
    this.#tasks.start(this.#keepRunning(active));
  }

  /** Restarts the sender after an error, which must not stop the delivery of policies. */
  *#keepRunning(active: Active): Task<never> {
    for (;;) {
      try {
        yield* this.#run(active);
      } catch (error) {
        this.#deps.context.outbox.log("error", `the alert sender failed: ${String(error)}`);
        this.#readers.dropAll();
        yield* pause(RESTART_MS);
      }
    }
  }

  *#run(active: Active): Task<never> {
    const { names, environment, options, outbox, moment } = this.#deps.context;
    const intervalMs = Math.min(options.alertDelayMs / 4, MAX_POLL_INTERVAL_MS);
    while ((yield* attempt(this.#store.load())) instanceof EffectFailed) yield* pause(RETRY_MS);
    active.isLoaded = true;
    let watching: { fleet: FleetObserver; evaluator: AlertEvaluator } | undefined;
    for (;;) {
      this.#applySinks();
      if (this.#store.state.sinks.length > 0) {
        watching ??= {
          fleet: new FleetObserver(this.#readers, names, moment),
          evaluator: new AlertEvaluator(environment, options.alertDelayMs),
        };
        // After a failed read, queued notifications are still delivered.
        yield* attempt(this.#evaluate(watching.fleet, watching.evaluator));
      } else {
        watching = undefined;
        this.#readers.dropAll();
        const { state } = this.#store;
        state.firing = [];
        state.hasBaseline = false;
        state.driftCounts = {};
      }
      // Store first, so that a successor repeats a notification under the same id.
      if ((yield* attempt(this.#store.save())) === true) active.dispatcher.dispatch();
      const failing = active.dispatcher.statuses().filter(({ problem }) => problem !== "");
      outbox.gauge("ringwall_alert_sinks_failing", failing.length);
      yield* waitForSignal(ALERTS_SIGNAL, Math.ceil(intervalMs));
    }
  }

  *#evaluate(fleet: FleetObserver, evaluator: AlertEvaluator): Task<void> {
    const { moment } = this.#deps.context;
    trimQueue(this.#store.state, moment().wallMs);
    if (!fleet.isCaughtUp) return;
    const observation = yield* observe(this.#deps, fleet);
    evaluator.evaluate(this.#store.state, observation, moment());
  }

  /**
   * Copies the tree's sinks into the state. While the control plane is held, its tree may be lost
   * or outdated, so the last known sinks stay.
   */
  #applySinks(): void {
    const { held, head } = this.#deps;
    const { state } = this.#store;
    if (!held.isClear && state.sinks.length > 0) return;
    const sinks = this.#sinks ?? head.configuration?.alertSinks;
    if (sinks !== undefined) this.#sinksProblem = setSinks(state, sinks);
  }

  *#test(active: Active, name: string): Task<CallResponseInit<"config.test-alert">> {
    const { head, held, context } = this.#deps;
    // The sink may have been committed a moment ago, through another instance.
    yield* attempt(context.config.catchUp());
    const isLoading = () => head.state.kind === "pending" && context.config.log.head !== undefined;
    for (
      let waitedMs = 0;
      waitedMs < context.options.catchUpMs;
      waitedMs += HEAD_POLL_INTERVAL_MS
    ) {
      yield* pause(HEAD_POLL_INTERVAL_MS);
      if (active.isLoaded && (!isLoading() || held.reason !== undefined)) break;
    }
    if (!active.isLoaded) throw new ApiFailure("unavailable", "the alert state can't be read yet");
    this.#applySinks();
    const { sinks } = this.#store.state;
    const sink = sinks.find((each) => each.name === name);
    if (sink === undefined) {
      const known = sinks.map((each) => each.name).join(", ") || "none";
      throw new ApiFailure("not_found", `there is no AlertSink "${name}"; known sinks: ${known}`);
    }
    const nowMs = Math.trunc(context.moment().wallMs);
    const { id, body } = encodeNotification({
      environment: context.environment,
      event: "test",
      status: "firing",
      startedMs: nowMs,
      number: 1,
      nowMs,
      subjects: new Map([[name, `alerts reach the sink ${name}`]]),
    });
    const result = yield* active.dispatcher.post(sink, body);
    this.#tasks.signal(ALERTS_SIGNAL);
    return { id, problem: result.ok ? "" : result.reason };
  }
}
