import { create, toBinary } from "@bufbuild/protobuf";
import { LeaseBatchSchema } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { DEAD_INTERVALS } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import type { Sessions } from "./sessions.ts";

/** Maximum number of workloads per lease batch. Keeps a batch well below the message size limit. */
const LEASES_PER_BATCH = 5000;

/** Interval at which blocked sessions are re-evaluated. */
const RECHECK_INTERVAL_MS = 1000;
const LEASE_MS = 1000;
const CLEANUP_INTERVAL_MS = 10 * 60_000;

/**
 * The liveness monitor: sends pulses (keepalives), ends silent sessions and renews leases. Uses
 * periodic sweeps instead of one timer per session.
 */
export class LivenessMonitor {
  readonly #context: GatewayContext;
  readonly #logs: Logs;
  readonly #sessions: Sessions;

  constructor(context: GatewayContext, logs: Logs, sessions: Sessions) {
    this.#context = context;
    this.#logs = logs;
    this.#sessions = sessions;
  }

  /** Starts the periodic sweeps. */
  start(): void {
    const { tasks, heartbeatMs, moment } = this.#context;
    const { queue, reconciler, table } = this.#sessions;
    tasks.every(Math.ceil(heartbeatMs / 10), () => this.#sweep());
    tasks.every(RECHECK_INTERVAL_MS, () => queue.addAll(reconciler.blocked));
    tasks.every(LEASE_MS, () => this.#renewLeases());
    tasks.every(CLEANUP_INTERVAL_MS, () => table.pruneOffline(moment().monotonicMs));
  }

  /**
   * Sweeps the next tenth of the sessions: ends the silent ones and sends pulses to the rest. Skips
   * an agent that has just acknowledged all its pushes, since it knows that the gateway is alive.
   */
  #sweep(): void {
    const { heartbeatMs, outbox, moment } = this.#context;
    const { table, downs } = this.#sessions;
    const { monotonicMs, wallMs } = moment();
    for (const session of table.nextSweepGroup()) {
      const { agent, sync, presence } = session;
      if (monotonicMs - presence.seenMs > heartbeatMs * DEAD_INTERVALS) {
        outbox.count("ringwall_sessions_dead_total");
        // A workload that has a head stays listed as offline. Any other is forgotten.
        if (this.#logs.partition(agent.partition).heads.has(agent.workload)) {
          table.markOffline(session);
        } else {
          table.forget(agent.workload);
        }
      } else if (Math.abs(wallMs - sync.ackedUnixMs) > heartbeatMs / 2 || sync.pending.length > 0) {
        downs.sendPulse(session);
      }
    }
  }

  /** Renews, with the registrars, the leases of agents that sent a message since the last call. */
  #renewLeases(): void {
    const workloads: string[] = [];
    for (const { agent, presence } of this.#sessions.table.sessions) {
      if (presence.takeActivity()) workloads.push(agent.workload);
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
