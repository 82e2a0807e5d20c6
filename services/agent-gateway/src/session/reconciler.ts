import { childTrace } from "@ringwall/actor";
import { schemaLevelOf } from "@ringwall/rendered";
import { type CommitPosition, isStillEnforced } from "@ringwall/streams";
import { AgentState, EnforcementMode, type Inputs, StatusReason } from "@ringwall/wire";
import type { Body } from "../content/body.ts";
import type { BodyCache } from "../content/body-cache.ts";
import type { DeltaCache } from "../content/delta-cache.ts";
import type { GatewayContext } from "../context.ts";
import { hasEarlierInstance } from "../guests/guest-decision.ts";
import { MESSAGE_BYTES, WINDOW } from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import { encodeVarintFields } from "../wire/down-encoder.ts";
import type { ChangeTraces } from "./change-traces.ts";
import type { ChunkedSender } from "./chunked-sender.ts";
import { ConfirmDeadline } from "./confirm-deadline.ts";
import { type Decision, decideAction, pendingState } from "./decision.ts";
import type { DownSender } from "./down-sender.ts";
import type { EnforcementReporter } from "./enforcement-reporter.ts";
import type { Member, Session } from "./session.ts";
import type { PendingPush, PolicyVersion, PushOutcome } from "./sync-state.ts";
import type { UrgentWorkloads } from "./urgent-workloads.ts";
import type { VersionConflicts } from "./version-conflicts.ts";

const NO_BYTES = new Uint8Array();

const WEAKER: ReadonlySet<EnforcementMode> = new Set([
  EnforcementMode.VISIBILITY,
  EnforcementMode.SIMULATION,
]);

/** Minimum delay between two requests that an agent reconnect. */
const RECONNECT_DELAY_MS = 2000;

interface ReconcilerDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly bodies: BodyCache;
  readonly deltas: DeltaCache;
  readonly downs: DownSender;
  readonly transfers: ChunkedSender;
  readonly traces: ChangeTraces;
  readonly urgent: UrgentWorkloads;
  readonly conflicts: VersionConflicts;
  readonly enforcementReporter: EnforcementReporter;
  /** Called with the body of a host's head, each time that it is found fit for the host. */
  readonly headLoaded: (session: Session, body: Body, isSynced: boolean) => void;
}

/** A head that may be pushed now. `as` is "snapshot" if the push must not build on earlier ones. */
export interface DuePush {
  readonly head: PolicyVersion;
  readonly body: Body;
  readonly as: "any" | "snapshot";
}

/**
 * Decides when each workload gets its head (newest version), and pushes the agents' own heads as
 * deltas or snapshots, with at most `WINDOW` unacknowledged pushes per agent. GuestPusher sends the
 * heads of guests.
 */
export class Reconciler {
  readonly #deps: ReconcilerDeps;
  /** Members that are waiting for a body to load, by digest. */
  readonly #awaiting = new Map<string, Set<Member>>();
  readonly #blocked = new Set<Member>();
  readonly #deadline: ConfirmDeadline;
  /** Monotonic time at which each session was last asked to reconnect. */
  readonly #reconnectedMs = new WeakMap<Session, number>();
  #isStopped = false;

  constructor(deps: ReconcilerDeps) {
    this.#deps = deps;
    this.#deadline = new ConfirmDeadline(deps.context, deps.logs);
  }

  /** Members that are waiting for an external change, or for a retry delay to pass. */
  get blocked(): readonly Member[] {
    return [...this.#blocked];
  }

  /** True after `stop`. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** True if a member is waiting for the body to load. */
  awaits(digest: string): boolean {
    return this.#awaiting.has(digest);
  }

  /** Removes and returns the members that were waiting for a body. */
  takeAwaiting(digest: string): Iterable<Member> {
    const members = this.#awaiting.get(digest) ?? [];
    this.#awaiting.delete(digest);
    if (this.#deps.bodies.modeOf(digest) !== EnforcementMode.UNSPECIFIED) {
      // STATUS shows the mode, and the page may have been written before the mode was known.
      for (const { status } of members) if (status.ticket === 0) status.touch();
    }
    return members;
  }

  /** Forgets a member whose session has ended. */
  forget(member: Member): void {
    this.#deps.traces.dropped(member, member.sync.end());
    this.stopWaiting(member);
  }

  /** Forgets what a member is waiting for. Its pending pushes can still be acknowledged. */
  stopWaiting(member: Member): void {
    this.#blocked.delete(member);
    this.#deps.traces.unassign(member);
    for (const [digest, members] of this.#awaiting) {
      members.delete(member);
      if (members.size === 0) this.#awaiting.delete(digest);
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

  /** Decides the next action for the agent's own policy, performs it and updates the status. */
  reconcile(session: Session): void {
    const due = this.evaluate(session);
    if (due !== undefined) this.#push(session, due);
  }

  /** Decides a member's next action and updates its status. Returns the push if one is due. */
  evaluate(member: Member): DuePush | undefined {
    const { logs, traces, bodies, conflicts } = this.#deps;
    const { sync, status } = member;
    const decision = decideAction(member, logs);
    this.#blocked.delete(member);
    status.setClosingInputs(decision.kind === "silent" ? decision.closingInputs : undefined);
    switch (decision.kind) {
      case "silent":
        if (sync.pending.length === 0 && decision.state !== AgentState.DEGRADED) {
          this.#blocked.add(member);
        }
        status.setState(decision.state, decision.detail, decision.reason);
        return undefined;
      case "synced": {
        traces.unassign(member);
        this.#showHead(member, AgentState.SYNCED, status.reportProblem);
        // Keep the body cached: it is the base of the next delta, and STATUS shows its mode.
        const body = bodies.get(sync.sent.digest);
        if (body === undefined) this.#await(member, sync.sent.digest);
        else if (member.link === undefined)
          this.#deps.headLoaded(member, body, sync.pending.length === 0);
        return undefined;
      }
      case "contradiction": {
        const earlier = conflicts.resolve(member);
        const reason = earlier?.ok === false ? earlier.reason : "";
        this.#block(member, `the agent's version conflicts with VERSIONS ${reason}`);
        return undefined;
      }
      case "push":
        return this.#isStopped ? undefined : this.#checkPush(member, decision);
      default:
        return decision satisfies never;
    }
  }

  /**
   * Returns a body that the member's agent holds, "wait" while it is being loaded, or "none" if it
   * is missing from CONTENT.
   */
  loadBase(member: Member, digest: string): Body | "wait" | "none" {
    const { bodies } = this.#deps;
    if (bodies.isLost(digest)) return "none";
    const body = bodies.get(digest);
    if (body !== undefined) return body;
    if (bodies.isMissing(digest)) {
      // The body may be the head of a guest, which nothing else would wake.
      bodies.markLost(digest, this.awaits(digest));
      return "none";
    }
    this.#await(member, digest);
    return "wait";
  }

  /** Holds back a due push, and has the member evaluated again later. */
  withhold(member: Member, detail: string): void {
    this.#showHead(member, AgentState.PENDING, detail);
    this.#blocked.add(member);
  }

  /** Records a pending push. The caller must send it in this step, or queue it for chunks. */
  track(
    member: Member,
    sent: Pick<PendingPush, "seq" | "head" | "kind" | "enforces">,
    inputs: Inputs | undefined = this.#deps.logs.versions.inputs,
  ): PendingPush {
    const { context, logs, traces } = this.#deps;
    const { monotonicMs, random } = context.moment();
    const due = traces.send(member);
    // The guests of one push share a span.
    const trace = member.link === undefined ? due?.change.trace : undefined;
    const { lastBatch, refused } = logs.versions;
    const push: PendingPush = {
      seq: sent.seq,
      head: sent.head,
      inputs,
      reached: refused.has(member.agent.workload) ? undefined : lastBatch,
      kind: sent.kind,
      enforces: sent.enforces,
      sentMs: monotonicMs,
      rollbackAtMs: this.#deadline.forPush(member),
      due,
      trace: trace === undefined ? undefined : childTrace(trace, random),
    };
    member.sync.push(push);
    return push;
  }

  /** Records the spans and metrics of an acknowledgement, a heartbeat or a timeout. */
  recordOutcome(member: Member, { applied, dropped, counters }: PushOutcome): void {
    const { context, traces, downs } = this.#deps;
    traces.dropped(member, dropped);
    if (applied !== undefined) traces.acked(member, applied);
    // The agent keeps an unconfirmed policy only if a gateway reaches it in time, and the next
    // regular pulse may be too late.
    if (applied?.rollbackAtMs !== undefined && member.link === undefined) {
      downs.sendPulse(member, applied.head.version);
    }
    for (const counter of counters) context.outbox.count(counter);
  }

  /**
   * Returns the push, unless a safety check, an agent that does not support it, an unloaded body, a
   * backoff or a full window prevents it.
   */
  #checkPush(
    member: Member,
    { head, as }: Extract<Decision, { readonly kind: "push" }>,
  ): DuePush | undefined {
    const { context, bodies } = this.#deps;
    const { sync } = member;
    if (this.#deadline.isMissed(member)) {
      this.#block(member, "the new policy is from a commit that was not confirmed in time");
      return undefined;
    }
    const body = bodies.get(head.digest);
    if (body !== undefined && !this.#mayReceive(member, body)) return undefined;
    if (body !== undefined && member.link === undefined) this.#deps.headLoaded(member, body, false);
    this.#showHead(member, pendingState(sync), sync.lastError);
    const window = member.link === undefined ? WINDOW : 1;
    if (body === undefined) {
      this.#await(member, head.digest);
    } else if (context.moment().monotonicMs < sync.retryAtMs) {
      this.#blocked.add(member);
    } else if (sync.pending.length < window && !sync.isSending) {
      if (sync.refusals.get(head.digest) !== "tried") return { head, body, as };
      this.#forceReconnect(member);
    }
    return undefined;
  }

  /** False, with the reason in STATUS, if the body would weaken the workload, or the agent does not support it. */
  #mayReceive(member: Member, body: Body): boolean {
    if (this.#wouldWeaken(member, body)) {
      this.#deps.enforcementReporter.report(member, this.#enforcedAt(member));
      const what = member.link === undefined ? "host" : "guest";
      this.#block(member, `the ${what} is enforced, and no commit has weakened its mode`);
      return false;
    }
    const cause = whyTooOld(member, body);
    if (cause === undefined) return true;
    // Nothing needs polling: a new head or a new Hello causes the next reconciliation.
    member.status.setState(AgentState.DEGRADED, cause, StatusReason.AGENT_TOO_OLD);
    return false;
  }

  #push(session: Session, { head, body, as }: DuePush): void {
    const { context, bodies, downs, transfers } = this.#deps;
    const { sync } = session;
    const from = sync.sent;
    const hasBase = as === "any" && from.version > 0 && from.digest !== "";
    const step = hasBase ? this.#deltaBetween(session, from.digest, head.digest) : "none";
    if (step === "wait") return;
    const isDelta = step !== "none" && step.length <= MESSAGE_BYTES;
    const kind = isDelta ? "delta" : "snapshot";
    const bytes = isDelta ? step : bodies.snapshot(body);
    const own = isDelta
      ? encodeVarintFields(from.version, head.version)
      : encodeVarintFields(head.version);
    const isChunked = !isDelta && bytes.length + 11 > MESSAGE_BYTES;
    const seq = isChunked ? Number.POSITIVE_INFINITY : sync.seq + 1;
    const enforces = body.policy.mode === EnforcementMode.ENFORCED;
    const push = this.track(session, { seq, head, kind, enforces });
    context.outbox.count("ringwall_pushes_total", { kind });
    if (!isChunked) {
      downs.send(session, kind, own, bytes, push.trace);
      return;
    }
    transfers.begin(session, {
      field: "chunk",
      parts: [own, bytes],
      trace: push.trace,
      isWanted: () => sync.pending.includes(push),
      sent: () => sync.sentLastChunk(context.moment().monotonicMs),
    });
  }

  /**
   * True if the push would take an enforcing host out of enforcement without a later commit that
   * asks for it. After data loss, the host may be the only record that it was enforced. The caller
   * then informs the registry, which causes an enforcing policy to be rendered. A guest's new
   * instance is a new workload, so the mode of the earlier instance does not count.
   */
  #wouldWeaken(member: Member, { policy }: Body): boolean {
    const { agent, sync } = member;
    const { logs } = this.#deps;
    if (!WEAKER.has(policy.mode)) return false;
    if (member.link !== undefined && hasEarlierInstance(member, logs)) return false;
    const enforces = sync.enforces || sync.pending.some((push) => push.enforces);
    const weakened = logs.config.weakenedBy(agent.workload);
    if (!enforces) return false;
    return isStillEnforced({ enforced: true, enforcedAt: this.#enforcedAt(member) }, weakened);
  }

  #enforcedAt({ sync }: Member): CommitPosition | undefined {
    const { generation, head } = this.#deps.logs.config;
    return sync.enforcedAt(head && { generation, configSequence: BigInt(head.sequence) });
  }

  /**
   * Makes the agent reconnect after two pushes of a body had no known outcome. The host may have
   * refused the body, which may be resent only once. The next Hello lists the refusals.
   */
  #forceReconnect(member: Member): void {
    const { context, downs } = this.#deps;
    const { monotonicMs } = context.moment();
    const link = member.link ?? member;
    member.sync.suspendUntil(monotonicMs + RECONNECT_DELAY_MS);
    this.#blocked.add(member);
    const lastMs = this.#reconnectedMs.get(link) ?? Number.NEGATIVE_INFINITY;
    if (monotonicMs - lastMs < RECONNECT_DELAY_MS) return;
    this.#reconnectedMs.set(link, monotonicMs);
    downs.requestReconnectAll([link], "the outcome of a policy push is unknown");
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
    if (this.loadBase(session, from) === "none") return "none";
    if (bodies.get(to) === undefined) this.#await(session, to);
    return "wait";
  }

  #block(member: Member, detail: string): void {
    member.status.setState(AgentState.PENDING, detail);
    this.#blocked.add(member);
  }

  #await(member: Member, digest: string): void {
    const members = this.#awaiting.get(digest) ?? new Set();
    members.add(member);
    this.#awaiting.set(digest, members);
    if (this.#deps.urgent.has(member.agent.workload)) this.#deps.bodies.hurry(digest);
  }

  #showHead({ agent, status }: Member, state: AgentState, detail: string): void {
    const refused = this.#deps.logs.versions.refused.get(agent.workload);
    if (refused === undefined) {
      status.setState(state, detail);
    } else {
      status.setState(AgentState.DEGRADED, `not rendered: ${refused}`);
    }
  }
}

/** Says why a member's agent cannot take a body. Undefined if it can. */
function whyTooOld({ agent, link }: Member, { policy }: Body): string | undefined {
  const { schemaLevel, takesObjects } = agent.profile;
  if (link !== undefined && !takesObjects)
    return `it gets no updates until you upgrade the agent of ${link.agent.workload}`;
  const needed = schemaLevelOf(policy);
  return schemaLevel >= needed
    ? undefined
    : `it gets no updates until you upgrade it (schema level ${schemaLevel}, the policy needs ${needed})`;
}
