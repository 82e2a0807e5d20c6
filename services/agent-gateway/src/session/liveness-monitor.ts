import { create, toBinary } from "@bufbuild/protobuf";
import { type LeaseBatch, LeaseBatchSchema } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { Withdrawal } from "../gateways/withdrawal.ts";
import { DEAD_INTERVALS, STALL_TICK_MS } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import type { Session } from "./session.ts";
import { SWEEP_GROUPS } from "./session-table.ts";
import type { Sessions } from "./sessions.ts";

/** Maximum number of workloads per lease batch. Keeps a batch well below the message size limit. */
const LEASES_PER_BATCH = 2500;

/** Interval at which blocked sessions are re-evaluated. */
const RECHECK_INTERVAL_MS = 1000;
const LEASE_RENEWAL_MS = 1000;
/** Without any heartbeat, an empty batch tells the registrars at this interval that agents could be heard. */
const IDLE_BATCH_MS = 10_000;
/** The largest value of LeaseBatch.stalled_ms. */
const MAX_STALLED_MS = 2 ** 32 - 1;
const CLEANUP_INTERVAL_MS = 10 * 60_000;

/** Tells the registrars that these sessions' agents were heard. */
export function publishLeases(
  { outbox, names, instance }: GatewayContext,
  heard: readonly Session[],
  rest: Pick<LeaseBatch, "stalledMs"> | Pick<LeaseBatch, "stopped" | "shuttingDown">,
): void {
  const idsOf = (sessions: readonly Session[]) => sessions.map(({ agent }) => agent.workload);
  const batch = create(LeaseBatchSchema, {
    gateway: instance,
    workloads: idsOf(heard),
    serving: idsOf(heard.filter(({ presence }) => presence.isServing)),
    ...rest,
  });
  outbox.add({ kind: "publish", subject: names.lease, payload: toBinary(LeaseBatchSchema, batch) });
}

/**
 * The liveness monitor: sends pulses (keepalives), ends silent sessions and renews leases. Uses
 * periodic sweeps instead of one timer per session.
 */
export class LivenessMonitor {
  readonly #context: GatewayContext;
  readonly #logs: Logs;
  readonly #sessions: Sessions;
  readonly #withdrawal: Withdrawal;
  #sweptMs = 0;
  /** The monotonic and the running time of the last renewal. */
  #renewed = { nowMs: 0, runningMs: 0 };
  #publishedMs = 0;

  constructor(context: GatewayContext, logs: Logs, sessions: Sessions, withdrawal: Withdrawal) {
    this.#withdrawal = withdrawal;
    this.#context = context;
    this.#logs = logs;
    this.#sessions = sessions;
  }

  /** Starts the periodic sweeps. */
  start(): void {
    const { tasks, keepalives, stalls, heartbeatMs, moment } = this.#context;
    const { queue, reconciler, table, cluster, downs } = this.#sessions;
    cluster.start();
    downs.networks.start();
    const nowMs = moment().monotonicMs;
    const sweepMs = Math.ceil(heartbeatMs / SWEEP_GROUPS);
    this.#sweptMs = nowMs;
    this.#publishedMs = nowMs;
    this.#renewed = { nowMs, runningMs: stalls.runningMs(nowMs) };
    stalls.tick(nowMs);
    tasks.every(STALL_TICK_MS, () => stalls.tick(moment().monotonicMs));
    keepalives.every(sweepMs, () => this.#sweepDueGroups(sweepMs));
    tasks.every(RECHECK_INTERVAL_MS, () => queue.addAll(reconciler.blocked));
    keepalives.every(LEASE_RENEWAL_MS, () => this.#renewLeases());
    tasks.every(CLEANUP_INTERVAL_MS, () => table.pruneOffline(moment().monotonicMs));
  }

  /** Makes up for late timers. An agent without pulses would reconnect, and add to the load. */
  #sweepDueGroups(intervalMs: number): void {
    const nowMs = this.#context.moment().monotonicMs;
    const due = Math.round((nowMs - this.#sweptMs) / intervalMs);
    this.#sweptMs += due * intervalMs;
    for (let group = 0; group < Math.min(due, SWEEP_GROUPS); group += 1) this.#sweep();
  }

  /**
   * Sweeps the next tenth of the sessions: ends the silent ones and sends pulses to the rest. Skips
   * an agent that has just acknowledged all its pushes, since it knows that the gateway is alive.
   */
  #sweep(): void {
    const { heartbeatMs, outbox, stalls, moment } = this.#context;
    const { table, downs, guests, cluster } = this.#sessions;
    const { monotonicMs, wallMs } = moment();
    const patienceMs = stalls.extend(heartbeatMs * DEAD_INTERVALS, monotonicMs);
    const group = table.nextSweepGroup();
    for (const session of group) {
      const { agent, sync, presence } = session;
      if (monotonicMs - presence.seenMs > patienceMs) {
        outbox.count("ringwall_sessions_dead_total");
        // A workload that has a policy stays listed as offline. Any other is forgotten.
        if (this.#logs.versions.heads.get(agent.workload)?.digest) {
          table.markOffline(session);
        } else {
          table.forget(agent.workload);
        }
      } else if (!cluster.renew(guests.of(session))) {
        const isDue =
          Math.abs(wallMs - sync.ackedUnixMs) > heartbeatMs / 2 || sync.pending.length > 0;
        if (isDue) downs.sendPulse(session);
      }
      if (presence.isOpen) downs.sendFleetNetworks(session, group.length * SWEEP_GROUPS);
    }
  }

  /** Renews, with the registrars, the leases of agents that sent a message since the last call. */
  #renewLeases(): void {
    const heard = this.#sessions.table.sessions.filter(({ presence }) => presence.takeActivity());
    let stalledMs = this.#takeStalledMs();
    const { nowMs } = this.#renewed;
    if (heard.length === 0 && stalledMs === 0 && nowMs - this.#publishedMs < IDLE_BATCH_MS) return;
    this.#publishedMs = nowMs;
    for (let at = 0; at === 0 || at < heard.length; at += LEASES_PER_BATCH) {
      publishLeases(this.#context, heard.slice(at, at + LEASES_PER_BATCH), { stalledMs });
      stalledMs = 0;
    }
  }

  /** Returns for how long since the last call this gateway could not receive from agents. */
  #takeStalledMs(): number {
    const { stalls, moment } = this.#context;
    const nowMs = moment().monotonicMs;
    const runningMs = stalls.runningMs(nowMs);
    const last = this.#renewed;
    this.#renewed = { nowMs, runningMs };
    const isReceiving = this.#logs.loading === "" && !this.#withdrawal.isActive;
    const receivingMs = isReceiving ? runningMs - last.runningMs : 0;
    return Math.min(Math.max(0, Math.round(nowMs - last.nowMs - receivingMs)), MAX_STALLED_MS);
  }
}
