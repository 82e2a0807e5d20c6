import { childTrace } from "@ringwall/actor";
import { schemaLevelOf } from "@ringwall/rendered";
import { type CommitPosition, isLaterCommit } from "@ringwall/streams";
import { AgentState, EnforcementMode } from "@ringwall/wire";
import type { Body, BodyCache } from "../content/body-cache.ts";
import type { DeltaCache } from "../content/delta-cache.ts";
import type { GatewayContext } from "../context.ts";
import { MESSAGE_BYTES, WINDOW } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import { encodeVarintFields } from "../wire/down-encoder.ts";
import type { ChangeTraces } from "./change-traces.ts";
import type { ChunkedSender } from "./chunked-sender.ts";
import { ConfirmDeadline } from "./confirm-deadline.ts";
import { type Decision, decideAction, pendingState } from "./decision.ts";
import type { DownSender } from "./down-sender.ts";
import type { EnforcementReporter } from "./enforcement-reporter.ts";
import type { Session } from "./session.ts";
import type { PendingPush, PolicyVersion } from "./sync-state.ts";
import type { VersionConflicts } from "./version-conflicts.ts";

const NO_BYTES = new Uint8Array();

const WEAKER: ReadonlySet<EnforcementMode> = new Set([
  EnforcementMode.VISIBILITY,
  EnforcementMode.SIMULATION,
]);

/** Minimum delay between two requests that an agent reconnect. */
const RECONNECT_DELAY_MS = 2000;

/** `status.convergence` recognizes this detail by its first three words. */
function tooOldDetail(level: number, needed: number): string {
  return `agent too old: it gets no updates until you upgrade it (schema level ${level}, the policy needs ${needed})`;
}

interface ReconcilerDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly bodies: BodyCache;
  readonly deltas: DeltaCache;
  readonly downs: DownSender;
  readonly transfers: ChunkedSender;
  readonly traces: ChangeTraces;
  readonly conflicts: VersionConflicts;
  readonly enforcementReporter: EnforcementReporter;
}

/**
 * Brings each agent to its head (newest version) by pushing deltas or snapshots, with at most
 * `WINDOW` unacknowledged pushes per agent.
 */
export class Reconciler {
  readonly #deps: ReconcilerDeps;
  /** Sessions that are waiting for a body to load, by digest. */
  readonly #awaiting = new Map<string, Set<Session>>();
  readonly #blocked = new Set<Session>();
  readonly #deadline: ConfirmDeadline;
  #isStopped = false;

  constructor(parts: ReconcilerDeps) {
    this.#deps = parts;
    this.#deadline = new ConfirmDeadline(parts.context, parts.logs);
  }

  /** Sessions that are waiting for an external change, or for a retry delay to pass. */
  get blocked(): ReadonlySet<Session> {
    return this.#blocked;
  }

  /** True if a session is waiting for the body to load. */
  awaits(digest: string): boolean {
    return this.#awaiting.has(digest);
  }

  /** Removes and returns the sessions that were waiting for a body. */
  takeAwaiting(digest: string): Iterable<Session> {
    const sessions = this.#awaiting.get(digest) ?? [];
    this.#awaiting.delete(digest);
    if (this.#deps.bodies.modeOf(digest) !== EnforcementMode.UNSPECIFIED) {
      // STATUS shows the mode, and the page may have been written before the mode was known.
      for (const { shown } of sessions) shown.touch();
    }
    return sessions;
  }

  /** Forgets a session that has ended. */
  forget(session: Session): void {
    const { traces } = this.#deps;
    this.#blocked.delete(session);
    traces.dropped(session, session.sync.end());
    traces.unassign(session);
    for (const [digest, sessions] of this.#awaiting) {
      sessions.delete(session);
      if (sessions.size === 0) this.#awaiting.delete(digest);
    }
  }

  /** Stops pushing. Call once the agents have been told to reconnect to another gateway. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Returns the session's next action without performing it. */
  preview(session: Session): Decision {
    return decideAction(session, this.#deps.logs);
  }

  /** Decides the session's next action, performs it and updates the status. */
  reconcile(session: Session): void {
    const { logs, traces, bodies, conflicts } = this.#deps;
    const { sync, shown } = session;
    const decision = decideAction(session, logs);
    this.#blocked.delete(session);
    switch (decision.kind) {
      case "silent":
        if (sync.pending.length === 0 && decision.state !== AgentState.DEGRADED) {
          this.#blocked.add(session);
        }
        shown.setState(decision.state, decision.detail);
        return;
      case "synced":
        traces.unassign(session);
        this.#showHead(session, AgentState.SYNCED, shown.reportProblem);
        // Keep the body cached: it is the base of the next delta, and STATUS shows its mode.
        if (bodies.get(sync.sent.digest) === undefined) this.#await(session, sync.sent.digest);
        return;
      case "contradiction":
        this.#blocked.add(session);
        shown.setState(
          AgentState.PENDING,
          `the agent's version conflicts with VERSIONS ${conflicts.resolve(session)}`,
        );
        return;
      case "push":
        this.#pushIfAllowed(session, decision);
        return;
      default:
        decision satisfies never;
    }
  }

  /**
   * Pushes the head, unless a safety check, an agent that is too old for it, an unloaded body, a
   * backoff or a full window prevents it.
   */
  #pushIfAllowed(
    session: Session,
    { head, as }: Extract<Decision, { readonly kind: "push" }>,
  ): void {
    if (this.#isStopped) return;
    const { context, bodies, enforcementReporter } = this.#deps;
    const { sync, shown } = session;
    if (this.#deadline.isMissed(session)) {
      shown.setState(
        AgentState.PENDING,
        "the new policy is from a commit that was not confirmed in time",
      );
      this.#blocked.add(session);
      return;
    }
    const body = bodies.get(head.digest);
    if (body !== undefined && this.#wouldWeaken(session, body)) {
      enforcementReporter.report(session, this.#enforcedAt(session));
      shown.setState(
        AgentState.PENDING,
        "the host is enforced, and no commit has weakened its mode",
      );
      this.#blocked.add(session);
      return;
    }
    const level = session.agent.profile.schemaLevel;
    if (body !== undefined && level < schemaLevelOf(body.policy)) {
      // Nothing needs polling: a new head or a new Hello causes the next reconciliation.
      shown.setState(AgentState.DEGRADED, tooOldDetail(level, schemaLevelOf(body.policy)));
      return;
    }
    this.#showHead(session, pendingState(sync), sync.lastError);
    if (body === undefined) {
      this.#await(session, head.digest);
    } else if (context.moment().monotonicMs < sync.retryAtMs) {
      this.#blocked.add(session);
    } else if (sync.pending.length < WINDOW && !sync.isSending) {
      this.#push(session, head, body, as);
    }
  }

  #push(session: Session, head: PolicyVersion, body: Body, as: "any" | "snapshot"): void {
    const { bodies, downs, transfers } = this.#deps;
    if (session.sync.refusals.get(head.digest) === "tried") {
      this.#forceReconnect(session);
      return;
    }
    const from = session.sync.sent;
    const hasBase = as === "any" && from.version > 0 && from.digest !== "";
    const step = hasBase ? this.#deltaBetween(session, from.digest, head.digest) : "none";
    if (step === "wait") return;
    if (step !== "none" && step.length <= MESSAGE_BYTES) {
      const { trace } = this.#track(session, head, body, "delta");
      downs.send(session, "delta", encodeVarintFields(from.version, head.version), step, trace);
      return;
    }
    const bytes = bodies.snapshot(body);
    const isChunked = bytes.length + 11 > MESSAGE_BYTES;
    const push = this.#track(session, head, body, "snapshot", isChunked);
    if (isChunked) {
      transfers.begin(session, push, bytes);
    } else {
      downs.send(session, "snapshot", encodeVarintFields(head.version), bytes, push.trace);
    }
  }

  /**
   * True if the push would take an enforcing host out of enforcement without a later commit that
   * asks for it. After data loss, the host may be the only record that it was enforced. The caller
   * then informs the registry, which causes an enforcing policy to be rendered.
   */
  #wouldWeaken(session: Session, { policy }: Body): boolean {
    const { agent, sync } = session;
    const enforces = sync.enforces || sync.pending.some((push) => push.enforces);
    const weakened = this.#deps.logs.config.weakenedBy(agent.workload);
    return (
      enforces && WEAKER.has(policy.mode) && !isLaterCommit(weakened, this.#enforcedAt(session))
    );
  }

  #enforcedAt({ sync }: Session): CommitPosition | undefined {
    const { generation, head } = this.#deps.logs.config;
    return sync.enforcedAt(head && { generation, configSequence: BigInt(head.sequence) });
  }

  /**
   * Makes the agent reconnect after two pushes of a body had no known outcome. The host may have
   * refused the body, which may be resent only once. The next Hello lists the refusals.
   */
  #forceReconnect(session: Session): void {
    const { context, downs } = this.#deps;
    session.sync.suspendUntil(context.moment().monotonicMs + RECONNECT_DELAY_MS);
    this.#blocked.add(session);
    downs.requestReconnect(
      session.agent,
      session.agent.session,
      "the outcome of a policy push is unknown",
    );
  }

  /**
   * Returns the encoded delta, "wait" if a body must be loaded first, or "none" if the base body is
   * missing from CONTENT.
   */
  #deltaBetween(session: Session, from: string, to: string): Uint8Array | "wait" | "none" {
    if (from === to) return NO_BYTES;
    const { bodies, deltas } = this.#deps;
    const shared = deltas.between(from, to);
    if (shared !== undefined) return shared;
    if (bodies.isMissing(from)) {
      bodies.abandon(from);
      return "none";
    }
    for (const digest of [from, to]) {
      if (bodies.get(digest) === undefined) this.#await(session, digest);
    }
    return "wait";
  }

  /**
   * Records a pending push. The caller must send it as the session's next message, or in chunks.
   */
  #track(
    session: Session,
    head: PolicyVersion,
    { policy }: Body,
    kind: PendingPush["kind"],
    isChunked = false,
  ): PendingPush {
    const { context, logs, traces } = this.#deps;
    const { monotonicMs, random } = context.moment();
    const due = traces.send(session);
    const trace = due?.change.trace;
    const push: PendingPush = {
      seq: isChunked ? Number.POSITIVE_INFINITY : session.sync.seq + 1,
      head,
      inputs: logs.partition(session.agent.partition).inputs,
      kind,
      enforces: policy.mode === EnforcementMode.ENFORCED,
      sentMs: monotonicMs,
      rollbackAtMs: this.#deadline.of(session),
      due,
      trace: trace === undefined ? undefined : childTrace(trace, random),
    };
    session.sync.push(push);
    context.outbox.count("ringwall_pushes_total", { kind });
    return push;
  }

  #await(session: Session, digest: string): void {
    const sessions = this.#awaiting.get(digest) ?? new Set();
    sessions.add(session);
    this.#awaiting.set(digest, sessions);
  }

  #showHead({ agent, shown }: Session, state: AgentState, detail: string): void {
    const refused = this.#deps.logs.partition(agent.partition).refused.get(agent.workload);
    if (refused === undefined) {
      shown.setState(state, detail);
    } else {
      shown.setState(AgentState.DEGRADED, `not rendered: ${refused}`);
    }
  }
}
