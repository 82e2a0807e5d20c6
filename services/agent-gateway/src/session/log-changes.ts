import { childTrace, type StoredRecord } from "@ringwall/actor";
import { type Advance, HEADER, type VersionChange } from "@ringwall/streams";
import { DirectiveKind, toHex } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { OtherGateways } from "../gateways/other-gateways.ts";
import type { Logs } from "../logs/logs.ts";
import type { StatusIndex } from "../status/status-index.ts";
import type { VersionEvents } from "../watch/version-events.ts";
import type { Sessions } from "./sessions.ts";
import type { ChangeTrace } from "./trace-state.ts";

const NO_BYTES = new Uint8Array();

const REVOKED_REASON =
  "this host's key was revoked or replaced; run `ringwall agent join` with a new token";

const GUEST_REASON = "this workload is now a guest: the agent of its host enforces it";

interface LogChangesDeps extends Sessions {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly others: OtherGateways;
  readonly index: StatusIndex;
  readonly events: VersionEvents;
}

/** Queues the sessions affected by a REGISTRY or VERSIONS record for reconciliation. */
export class LogChanges {
  readonly #deps: LogChangesDeps;

  constructor(deps: LogChangesDeps) {
    this.#deps = deps;
  }

  /** Handles a workload that was added to or removed from the registry, or whose headers changed. */
  onRegistryChange(workload: string): void {
    const { logs, table, guests, listings, index } = this.#deps;
    index.touchWithGuests(workload);
    this.#reviewSession(workload);
    if (logs.registry.revoked.isListedBy(workload)) this.#endRevokedSessions();
    listings.review(workload);
    for (const guest of logs.registry.shared.takeAffected()) guests.reevaluate(guest);
    const session = table.get(workload);
    if (session !== undefined) guests.reviewHost(session);
    const host = logs.registry.guests.get(workload)?.host;
    guests.reviewGuest(workload, host === undefined ? undefined : table.get(host));
  }

  /** Ends the sessions that revoked keys have opened for unregistered ids. */
  #endRevokedSessions(): void {
    const { logs, table } = this.#deps;
    const { registry } = logs;
    const revoked = table.sessions.filter(
      ({ agent }) => registry.revoked.has(agent.key) && !registry.has(agent.workload),
    );
    for (const { agent } of revoked) this.onRegistryChange(agent.workload);
  }

  #reviewSession(workload: string): void {
    const { context, logs, table, reports, queue, downs } = this.#deps;
    const session = table.get(workload);
    const isKnown = logs.registry.has(workload);
    const isGuest = logs.registry.guests.get(workload) !== undefined;
    if (isKnown) table.markRegistered(workload);
    if (session === undefined) {
      // Stop listing the offline agent of a workload that was removed or has become a guest.
      if (!isKnown || isGuest) table.forget(workload);
    } else if (logs.registry.authorizeKey(workload, session.agent.key) === undefined) {
      table.forget(workload);
      context.outbox.count("ringwall_revoked_sessions_total");
      const reason = isGuest ? GUEST_REASON : REVOKED_REASON;
      downs.sendUnsequenced(session.agent, {
        session: BigInt(session.agent.session),
        body: { case: "directive", value: { kind: DirectiveKind.REENROL, reason } },
      });
    } else if (isKnown && !reports.onRegistered(session)) {
      // End the session too. If this directive is lost, the agent's next message finds no session
      // and triggers another.
      table.forget(workload);
      downs.requestReconnectAll([session], "the gateway did not keep the agent's inventory report");
    } else {
      if (!isKnown) downs.requestRejoin(session);
      queue.add(session);
    }
  }

  /** Handles a recreated or rolled-back REGISTRY: makes all agents reconnect and report again. */
  onRegistryLost(): void {
    const { table, guests, downs } = this.#deps;
    guests.unassignAll();
    downs.requestReconnectAll(table.sessions, "the registry lost the agent's inventory report");
  }

  /** Handles a VERSIONS record. `change` is undefined if the log has ignored it. */
  onVersionRecord(record: StoredRecord, change: VersionChange | undefined): void {
    this.#deps.events.reached(record.sequence);
    if (change !== undefined) this.#applyChange(record, change);
    this.#deps.others.guestMarks.onRecord();
  }

  #applyChange(record: StoredRecord, change: VersionChange): void {
    const { logs, table, guests, reconciler, queue, events, gatherer, handover, index } =
      this.#deps;
    const log = logs.versions;
    if (change.all) index.invalidate();
    if (change.urgent !== undefined) this.#deps.urgent.add(change.urgent);
    const trace = this.#trace(record);
    for (const advance of change.advances) {
      events.addAdvance(advance, log.epoch);
      this.#advance(advance, trace);
    }
    for (const workload of [...change.touched, ...change.forgotten]) {
      index.touch(workload);
      const member = table.get(workload) ?? guests.get(workload);
      if (member === undefined) continue;
      member.status.endTicket();
      queue.add(member);
    }
    for (const member of change.all ? [...table.sessions, ...guests.listed.values()] : []) {
      member.status.endTicket();
      queue.add(member);
    }
    if (log.isBatchOpen) return;
    gatherer.onBatch();
    handover.onRendered();
    queue.addAll(reconciler.blocked);
  }

  #advance(advance: Advance, trace: ChangeTrace): void {
    const { table, guests, guestMarks, others, traces, queue, index } = this.#deps;
    const { workload } = advance;
    const guest = guests.listed.get(workload);
    const hasTicketElsewhere = others.guestMarks.onAdvance(advance);
    if (
      guest === undefined ? hasTicketElsewhere : guestMarks.of(guest.link).noteAdvance(guest, trace)
    ) {
      index.noteAdvance(workload);
    } else {
      index.touch(workload);
      // The row shows the mode of the head, even if the state stays the same.
      guest?.status.touch();
    }
    const member = table.get(workload) ?? (guest?.presence.isOpen ? guest : undefined);
    if (member === undefined) return;
    traces.assign(member, trace);
    queue.add(member);
  }

  #trace(record: StoredRecord): ChangeTrace {
    const { context, logs } = this.#deps;
    const log = logs.versions;
    const { monotonicMs, wallMs, random } = context.moment();
    const parent = record.headers[HEADER.trace];
    return {
      parent,
      trace: parent === undefined ? undefined : childTrace(parent, random),
      commit: parent === undefined ? "" : toHex(log.inputs?.commitId ?? NO_BYTES),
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
