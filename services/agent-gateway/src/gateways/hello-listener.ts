import type { Delivery } from "@ringwall/actor";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import type { AgentAuthorizer } from "../session/agent-authorizer.ts";
import type { AgentInbox } from "../session/agent-inbox.ts";
import type { UrgentWorkloads } from "../session/urgent-workloads.ts";
import type { GatewayFailureDetector } from "./failure-detector.ts";
import { HelloQueue, type WaitingHello } from "./hello-queue.ts";
import type { UnansweredHellos } from "./unanswered-hellos.ts";
import type { Withdrawal } from "./withdrawal.ts";

const CHECK_INTERVAL_MS = 1000;

const LONG_WAIT_MS = 1_000;

interface HelloListenerDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly authorizer: AgentAuthorizer;
  readonly inbox: AgentInbox;
  readonly urgent: UrgentWorkloads;
  readonly watch: GatewayFailureDetector;
  readonly unanswered: UnansweredHellos;
  readonly withdrawal: Withdrawal;
}

/**
 * Subscribes to Hellos while this gateway can accept sessions. Also picks up the Hellos that NATS
 * routed to a dead gateway.
 */
export class HelloListener {
  readonly #deps: HelloListenerDeps;
  readonly #queue: HelloQueue;
  /** Unsubscribe functions, for the queue group and for the subscription to all Hellos. */
  #unsubscribeQueue: (() => void) | undefined;
  #unsubscribeAll: (() => void) | undefined;
  #isStopped = false;

  constructor(deps: HelloListenerDeps) {
    this.#deps = deps;
    this.#queue = new HelloQueue(deps.context.tasks, deps.urgent, (waiting) =>
      this.#answer(waiting),
    );
  }

  /** A long wait counts as a stall, or the registrar would take the waiting hosts for silent. */
  #answer({ hello, isLate, receivedMs }: WaitingHello): void {
    const { context, inbox } = this.#deps;
    const nowMs = context.moment().monotonicMs;
    if (nowMs - receivedMs > LONG_WAIT_MS) context.stalls.add(nowMs - receivedMs, nowMs);
    inbox.handleHello(hello, isLate);
  }

  /** Starts the periodic check for unanswered Hellos. */
  start(): void {
    this.#deps.context.tasks.every(CHECK_INTERVAL_MS, () => this.#answerOrphanedHellos());
  }

  /** Stops accepting new sessions. */
  stop(): void {
    this.#isStopped = true;
    this.update();
  }

  /**
   * Subscribes to Hellos once the logs needed to evaluate them are read. Unsubscribes on shutdown,
   * during a withdrawal, or if the logs belong to another environment.
   */
  update(): void {
    const { logs, withdrawal } = this.#deps;
    if (this.#isStopped || withdrawal.isActive || logs.wrongEnvironment !== "") {
      this.#unsubscribeQueue?.();
      this.#unsubscribeQueue = undefined;
      this.#queue.clear();
    } else if (this.#unsubscribeQueue === undefined && logs.loading === "") {
      this.#unsubscribeQueue = this.#listen((hello) => this.#receive(hello, false), "gateway");
      this.#deps.urgent.callHosts();
    }
  }

  #receive(hello: Delivery, isLate: boolean): void {
    const { context, logs, authorizer, inbox } = this.#deps;
    const workload = authorizer.authorize(hello)?.workload;
    if (workload === undefined || (isLate && this.#queue.has(workload))) return;
    if (isLate) context.outbox.count("ringwall_orphaned_hellos_total");
    if (this.#queue.has(workload)) context.outbox.count("ringwall_dropped_ups_total");
    const receivedMs = context.moment().monotonicMs;
    // An agent can use any number of unregistered ids, so their Hellos must not be kept.
    if (logs.registry.has(workload)) this.#queue.add(workload, { hello, isLate, receivedMs });
    else inbox.handleHello(hello, isLate);
  }

  /**
   * While this gateway stands in for a dead one, watches all Hellos and accepts unanswered ones.
   */
  #answerOrphanedHellos(): void {
    const { context, watch, unanswered } = this.#deps;
    const { monotonicMs } = context.moment();
    if (this.#unsubscribeQueue !== undefined && watch.isStandIn(monotonicMs)) {
      this.#unsubscribeAll ??= this.#listen((hello) => this.#trackHello(hello));
    } else {
      this.#unsubscribeAll?.();
      this.#unsubscribeAll = undefined;
      unanswered.clear();
    }
    for (const hello of unanswered.takeOverdue(monotonicMs)) this.#receive(hello, true);
  }

  #trackHello(hello: Delivery): void {
    const speaker = this.#deps.authorizer.authorize(hello);
    if (speaker !== undefined) {
      this.#deps.unanswered.track(speaker.workload, hello, this.#deps.context.moment().monotonicMs);
    }
  }

  #listen(hear: (hello: Delivery) => void, queue?: string): () => void {
    const { tasks, names } = this.#deps.context;
    return tasks.listen(names.agent("*", "*").hello, hear, queue);
  }
}
