import { create, toBinary } from "@bufbuild/protobuf";
import { readMessage, type SessionTaken, SessionTakenSchema } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import type { Sessions } from "../session/sessions.ts";
import type { GatewayFailureDetector } from "./failure-detector.ts";
import type { OtherGateways } from "./other-gateways.ts";
import type { UnansweredHellos } from "./unanswered-hellos.ts";
import { UnlistedSessions } from "./unlisted-sessions.ts";
import type { Withdrawal } from "./withdrawal.ts";

const BEACON_INTERVAL_MS = 1000;

interface GatewayInboxDeps extends Sessions {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly others: OtherGateways;
  readonly watch: GatewayFailureDetector;
  readonly unanswered: UnansweredHellos;
  readonly withdrawal: Withdrawal;
}

/** Handles messages between gateways: session announcements and liveness beacons. */
export class GatewayInbox {
  readonly #deps: GatewayInboxDeps;
  readonly #unlisted = new UnlistedSessions();

  constructor(deps: GatewayInboxDeps) {
    this.#deps = deps;
  }

  /** Subscribes to the announcements, and starts publishing a beacon every second. */
  start(): void {
    const { tasks, keepalives, names } = this.#deps.context;
    keepalives.every(BEACON_INTERVAL_MS, () => this.#sendBeacon());
    tasks.listen(names.gatewaySession, ({ payload }) => this.#handleAnnouncement(payload));
  }

  /**
   * Publishes a beacon: an announcement without a workload. This gateway receives it too, which
   * proves that its connection works.
   */
  #sendBeacon(): void {
    if (this.#deps.withdrawal.isActive) return;
    const { outbox, names, instance } = this.#deps.context;
    const sign = create(SessionTakenSchema, { gateway: instance });
    const payload = toBinary(SessionTakenSchema, sign);
    outbox.add({ kind: "publish", subject: names.gatewaySession, payload });
  }

  #handleAnnouncement(payload: Uint8Array): void {
    const { context, unanswered, watch } = this.#deps;
    const taken = readMessage(SessionTakenSchema, payload);
    if (taken === undefined) {
      context.outbox.count("ringwall_malformed_ups_total");
      return;
    }
    if (taken.workload === "") {
      this.#handleBeacon(taken.gateway);
      return;
    }
    unanswered.markAnswered(taken.workload, context.moment().monotonicMs);
    if (taken.gateway === context.instance) return;
    watch.monitor(taken.gateway);
    this.#unlisted.add(taken.workload, taken.gateway, Number(taken.session));
    this.#dropSupersededSession(taken);
  }

  #dropSupersededSession({ workload, session: number, gateway }: SessionTaken): void {
    const { context, table, downs } = this.#deps;
    const session = table.get(workload);
    if (session === undefined) {
      table.forget(workload);
      return;
    }
    const mine = BigInt(session.agent.session);
    if (number > mine) {
      downs.requestReconnect(
        session.agent,
        session.agent.session,
        "the agent opened a newer session with another gateway",
      );
    }
    // Equal numbers mean that two gateways accepted the same Hello in the same millisecond. The
    // gateway whose name sorts last keeps the session.
    if (number > mine || (number === mine && gateway > context.instance)) {
      context.outbox.count("ringwall_superseded_sessions_total");
      table.forget(workload);
    }
  }

  /**
   * Handles a beacon. If a gateway turns out to be dead, tells its agents to reconnect, because
   * their own timeout would take much longer.
   */
  #handleBeacon(gateway: string): void {
    const { context, watch, others, table, logs, downs } = this.#deps;
    if (gateway === context.instance) this.#unlisted.prune((id) => others.sessionOf(id));
    for (const gone of watch.recordBeacon(gateway, context.moment().monotonicMs)) {
      context.outbox.count("ringwall_gateways_gone_total");
      const sessions = this.#unlisted.take(gone);
      for (const [workload, session] of others.sessionsOf(gone)) {
        if (!sessions.has(workload)) sessions.set(workload, session);
      }
      for (const [workload, session] of sessions) {
        if (table.get(workload) === undefined) {
          for (const key of logs.registry.keysOf(workload)) {
            downs.requestReconnect(
              { key, workload },
              session,
              "the session's gateway stopped responding",
              {
                gatewayGone: true,
              },
            );
          }
        }
      }
      this.#deps.urgent.callHosts();
    }
  }
}
