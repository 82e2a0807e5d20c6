import { childTrace, type StoredRecord } from "@ringwall/actor";
import { type AppliedVersionRecord, HEADER } from "@ringwall/streams";
import { DirectiveKind, toHex } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import type { Partition } from "../logs/partition.ts";
import type { VersionEvents } from "../watch/version-events.ts";
import type { Sessions } from "./sessions.ts";
import type { ChangeTrace } from "./trace-state.ts";

const NO_BYTES = new Uint8Array();

const REVOKED_REASON =
  "this host's key was revoked or replaced; run `ringwall agent join` with a new token";

interface LogChangesDeps extends Sessions {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly events: VersionEvents;
}

/** Queues the sessions affected by a REGISTRY or VERSIONS record for reconciliation. */
export class LogChanges {
  readonly #deps: LogChangesDeps;

  constructor(parts: LogChangesDeps) {
    this.#deps = parts;
  }

  /** Handles a workload that was added to or removed from the registry, or whose keys changed. */
  onRegistryChange(workload: string): void {
    const { context, logs, table, reports, queue, downs } = this.#deps;
    const session = table.get(workload);
    const isKnown = logs.registry.has(workload);
    if (isKnown) table.markRegistered(workload);
    if (session === undefined) {
      // Stop listing the offline agent of a removed workload.
      if (!isKnown) table.forget(workload);
    } else if (logs.registry.authorizeKey(workload, session.agent.key) === undefined) {
      table.forget(workload);
      context.outbox.count("ringwall_revoked_sessions_total");
      downs.sendUnsequenced(session.agent, {
        session: BigInt(session.agent.session),
        body: { case: "directive", value: { kind: DirectiveKind.REENROL, reason: REVOKED_REASON } },
      });
    } else if (isKnown && !reports.onRegistered(session)) {
      // End the session too. If this directive is lost, the agent's next message finds no session
      // and triggers another.
      table.forget(workload);
      downs.requestReconnectAll([session], "the gateway did not keep the agent's inventory report");
    } else {
      queue.add(session);
    }
  }

  /** Handles a recreated or rolled-back REGISTRY: makes all agents reconnect and report again. */
  onRegistryLost(): void {
    const { table, downs } = this.#deps;
    downs.requestReconnectAll(table.sessions, "the registry lost the agent's inventory report");
  }

  /** Handles a VERSIONS record that has been applied to its partition. */
  onVersionRecord(
    record: StoredRecord,
    { partition, log, change }: AppliedVersionRecord<Partition>,
  ): void {
    const { table, traces, reconciler, queue, events } = this.#deps;
    events.reached(record.sequence);
    if (change === undefined) return;
    const trace = this.#trace(record, partition, log);
    for (const advance of change.advances) {
      const session = table.get(advance.workload);
      if (session !== undefined) {
        traces.assign(session, trace);
        queue.add(session);
      }
      events.addAdvance(advance, log.epoch);
    }
    for (const workload of change.touched) {
      const session = table.get(workload);
      if (session !== undefined) queue.add(session);
    }
    for (const session of change.all ? table.sessions : reconciler.blocked) {
      if (session.agent.partition === partition) queue.add(session);
    }
  }

  #trace(record: StoredRecord, partition: number, log: Partition): ChangeTrace {
    const { context, logs } = this.#deps;
    const { monotonicMs, wallMs, random } = context.moment();
    const parent = record.headers[HEADER.trace];
    return {
      parent,
      trace: parent === undefined ? undefined : childTrace(parent, random),
      commit: parent === undefined ? "" : toHex(log.inputs?.commitId ?? NO_BYTES),
      partition,
      sequence: record.sequence,
      sinceMs: monotonicMs,
      seenUnixMs: wallMs,
      sinceUnixMs: Math.min(record.timeUnixMs, wallMs),
      commitUnixMs: log.newCommit === undefined ? 0 : (logs.config.storedAt(log.newCommit) ?? 0),
      open: 0,
      acked: 0,
    };
  }
}
