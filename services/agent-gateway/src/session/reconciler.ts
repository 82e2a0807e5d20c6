import { childTrace } from "@ringwall/actor";
import { isLaterCommit, type PlaceInCommits } from "@ringwall/streams";
import { AgentState, EnforcementMode } from "@ringwall/wire";
import type { Bodies, Body } from "../content/bodies.ts";
import type { Deltas } from "../content/deltas.ts";
import type { GatewayContext } from "../context.ts";
import { MESSAGE_BYTES, WINDOW } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import { numbers } from "../wire/down-bytes.ts";
import type { ChangeTraces } from "./change-traces.ts";
import { ConfirmDeadline } from "./confirm-deadline.ts";
import type { Downs } from "./downs.ts";
import { type Decision, judge, pendingState } from "./judge.ts";
import type { Session } from "./session.ts";
import type { PendingPush, Point } from "./sync.ts";
import type { Transfers } from "./transfers.ts";
import type { VersionConflicts } from "./version-conflicts.ts";
import type { Witnesses } from "./witnesses.ts";

const NO_BYTES = new Uint8Array();

const WEAKER: ReadonlySet<EnforcementMode> = new Set([
  EnforcementMode.VISIBILITY,
  EnforcementMode.SIMULATION,
]);

/** Minimum delay between two requests that an agent reconnect. */
const ASK_AGAIN_MS = 2000;

interface ReconcilerParts {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly bodies: Bodies;
  readonly deltas: Deltas;
  readonly downs: Downs;
  readonly transfers: Transfers;
  readonly traces: ChangeTraces;
  readonly conflicts: VersionConflicts;
  readonly witnesses: Witnesses;
}

/**
 * Brings each agent to its head (newest version) by pushing deltas or snapshots, with at most
 * `WINDOW` unacknowledged pushes per agent.
 */
export class Reconciler {
  readonly #parts: ReconcilerParts;
  /** Sessions that are waiting for a body to load, by digest. */
  readonly #awaiting = new Map<string, Set<Session>>();
  readonly #blocked = new Set<Session>();
  readonly #deadline: ConfirmDeadline;
  #isStopped = false;

  constructor(parts: ReconcilerParts) {
    this.#parts = parts;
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
    if (this.#parts.bodies.modeOf(digest) !== EnforcementMode.UNSPECIFIED) {
      // STATUS shows the mode, and the page may have been written before the mode was known.
      for (const { shown } of sessions) shown.touch();
    }
    return sessions;
  }

  /** Forgets a session that has ended. */
  forget(session: Session): void {
    const { traces } = this.#parts;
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
  foresee(session: Session): Decision {
    return judge(session, this.#parts.logs);
  }

  /** Decides the session's next action, performs it and updates the status. */
  reconcile(session: Session): void {
    const { logs, traces, bodies, conflicts } = this.#parts;
    const { sync, shown } = session;
    const decision = judge(session, logs);
    this.#blocked.delete(session);
    switch (decision.kind) {
      case "silent":
        if (sync.pending.length === 0 && decision.state !== AgentState.DEGRADED) {
          this.#blocked.add(session);
        }
        shown.show(decision.state, decision.detail);
        return;
      case "synced":
        traces.unassign(session);
        this.#showHead(session, AgentState.SYNCED, shown.reportProblem);
        // Keep the body cached: it is the base of the next delta, and STATUS shows its mode.
        if (bodies.get(sync.sent.digest) === undefined) this.#await(session, sync.sent.digest);
        return;
      case "contradiction":
        this.#blocked.add(session);
        shown.show(
          AgentState.PENDING,
          `the agent's version conflicts with VERSIONS ${conflicts.settle(session)}`,
        );
        return;
      case "push":
        this.#bring(session, decision);
        return;
      default:
        decision satisfies never;
    }
  }

  /**
   * Pushes the head, unless a safety check, an unloaded body, a backoff or a full window prevents
   * it.
   */
  #bring(session: Session, { head, as }: Extract<Decision, { readonly kind: "push" }>): void {
    if (this.#isStopped) return;
    const { context, bodies, witnesses } = this.#parts;
    const { sync, shown } = session;
    if (this.#deadline.isMissed(session)) {
      shown.show(
        AgentState.PENDING,
        "the new policy is from a commit that was not confirmed in time",
      );
      this.#blocked.add(session);
      return;
    }
    const body = bodies.get(head.digest);
    if (body !== undefined && this.#wouldWeaken(session, body)) {
      witnesses.tell(session, this.#enforcedAt(session));
      shown.show(AgentState.PENDING, "the host is enforced, and no commit has weakened its mode");
      this.#blocked.add(session);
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

  #push(session: Session, head: Point, body: Body, as: "any" | "snapshot"): void {
    const { bodies, downs, transfers } = this.#parts;
    if (session.sync.refusals.get(head.digest) === "tried") {
      this.#askAgain(session);
      return;
    }
    const from = session.sync.sent;
    const hasBase = as === "any" && from.version > 0 && from.digest !== "";
    const step = hasBase ? this.#stepBetween(session, from.digest, head.digest) : "none";
    if (step === "wait") return;
    if (step !== "none" && step.length <= MESSAGE_BYTES) {
      const { trace } = this.#track(session, head, body, "delta");
      downs.send(session, "delta", numbers(from.version, head.version), step, trace);
      return;
    }
    const bytes = bodies.snapshot(body);
    const isChunked = bytes.length + 11 > MESSAGE_BYTES;
    const push = this.#track(session, head, body, "snapshot", isChunked);
    if (isChunked) {
      transfers.begin(session, push, bytes);
    } else {
      downs.send(session, "snapshot", numbers(head.version), bytes, push.trace);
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
    const weakened = this.#parts.logs.config.weakenedBy(agent.workload);
    return (
      enforces && WEAKER.has(policy.mode) && !isLaterCommit(weakened, this.#enforcedAt(session))
    );
  }

  #enforcedAt({ sync }: Session): PlaceInCommits | undefined {
    const { generation, head } = this.#parts.logs.config;
    return sync.enforcedAt(head && { generation, configSequence: BigInt(head.sequence) });
  }

  /**
   * Makes the agent reconnect after two pushes of a body had no known outcome. The host may have
   * refused the body, which may be resent only once. The next Hello lists the refusals.
   */
  #askAgain(session: Session): void {
    const { context, downs } = this.#parts;
    session.sync.putOff(context.moment().monotonicMs + ASK_AGAIN_MS);
    this.#blocked.add(session);
    downs.redial(session.agent, session.agent.session, "the outcome of a policy push is unknown");
  }

  /**
   * Returns the encoded delta, "wait" if a body must be loaded first, or "none" if the base body is
   * missing from CONTENT.
   */
  #stepBetween(session: Session, from: string, to: string): Uint8Array | "wait" | "none" {
    if (from === to) return NO_BYTES;
    const { bodies, deltas } = this.#parts;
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
    head: Point,
    { policy }: Body,
    kind: PendingPush["kind"],
    isChunked = false,
  ): PendingPush {
    const { context, logs, traces } = this.#parts;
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
    const refused = this.#parts.logs.partition(agent.partition).refused.get(agent.workload);
    if (refused === undefined) {
      shown.show(state, detail);
    } else {
      shown.show(AgentState.DEGRADED, `not rendered: ${refused}`);
    }
  }
}
