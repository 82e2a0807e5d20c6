import { create, toBinary } from "@bufbuild/protobuf";
import { LeaseBatchSchema } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { DEAD_INTERVALS } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import type { Sessions } from "./sessions.ts";

/** Workloads of one lease batch: well below the message limit. */
const LEASES_PER_BATCH = 5000;

/** How often sessions are judged again that something keeps from their heads. */
const LOOK_MS = 1000;
const LEASE_MS = 1000;
const TIDY_MS = 10 * 60_000;

/** Pulses, silence and leases, for all sessions in one pass: none has a timer of its own. */
export class Attendance {
  readonly #context: GatewayContext;
  readonly #logs: Logs;
  readonly #sessions: Sessions;

  constructor(context: GatewayContext, logs: Logs, sessions: Sessions) {
    this.#context = context;
    this.#logs = logs;
    this.#sessions = sessions;
  }

  /** Begins to attend to sessions. */
  start(): void {
    const { tasks, heartbeatMs, moment } = this.#context;
    const { queue, reconciler, table } = this.#sessions;
    tasks.every(Math.ceil(heartbeatMs / 10), () => this.#pulse());
    tasks.every(LOOK_MS, () => queue.addAll(reconciler.blocked));
    tasks.every(LEASE_MS, () => this.#lease());
    tasks.every(TIDY_MS, () => table.tidy(moment().monotonicMs));
  }

  /**
   * Pulses for a tenth of the sessions; an agent that has been silent for too long is gone. One that
   * has just acknowledged everything has heard us, and a pulse would have nothing to tell it.
   */
  #pulse(): void {
    const { heartbeatMs, outbox, moment } = this.#context;
    const { table, downs } = this.#sessions;
    const { monotonicMs, wallMs } = moment();
    for (const session of table.nextTurn()) {
      const { agent, sync, presence } = session;
      if (monotonicMs - presence.seenMs > heartbeatMs * DEAD_INTERVALS) {
        outbox.count("ringwall_sessions_dead_total");
        // An agent that the log knows stays listed as missing; any other leaves no trace.
        if (this.#logs.partition(agent.partition).heads.has(agent.workload)) {
          table.depart(session);
        } else {
          table.forget(agent.workload);
        }
      } else if (Math.abs(wallMs - sync.ackedUnixMs) > heartbeatMs / 2 || sync.pending.length > 0) {
        downs.pulse(session);
      }
    }
  }

  /** Tells the registrars whose agents were heard of since the last time. */
  #lease(): void {
    const workloads: string[] = [];
    for (const { agent, presence } of this.#sessions.table.sessions) {
      if (presence.takeNews()) workloads.push(agent.workload);
    }
    const { outbox, names, instance } = this.#context;
    for (let at = 0; at < workloads.length; at += LEASES_PER_BATCH) {
      const heard = workloads.slice(at, at + LEASES_PER_BATCH);
      const batch = create(LeaseBatchSchema, { gateway: instance, workloads: heard });
      const payload = toBinary(LeaseBatchSchema, batch);
      outbox.add({ kind: "publish", subject: names.lease, payload });
    }
  }
}
