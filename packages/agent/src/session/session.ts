import type { StepClock } from "@ringwall/actor";
import {
  AckStatus,
  type Directive,
  DirectiveKind,
  type Down,
  EnforcementMode,
  type HelloAck,
  type InventoryReport,
} from "@ringwall/wire";
import type { ApplyOutcome } from "../apply.ts";
import type { CounterReading } from "../backend/backend.ts";
import type { BootState } from "../boot.ts";
import type { PolicyRecord } from "../record.ts";
import { ackLabel } from "./ack-label.ts";
import { firstDelayMs, HEALTHY_MS, helloDelayMs } from "./backoff.ts";
import {
  type AgentEffect,
  type AgentEnv,
  type AgentMessage,
  COUNTERS_MS,
  DEAD_INTERVALS,
  type FlowWatermark,
  REPAIR_REPORT_DELAY_MS,
  TIMERS,
} from "./contract.ts";
import { decodeDown } from "./decode-down.ts";
import { DriftReconciler } from "./drift-reconciler.ts";
import {
  encodeAck,
  encodeCounters,
  encodeFarewell,
  encodeFlows,
  encodeHeartbeat,
  encodeHello,
  encodeInventory,
} from "./encode-up.ts";
import { DUPLICATE_STATUS, IdentityGuard } from "./identity-guard.ts";
import {
  createOpenPhase,
  type OpenPhase,
  type Phase,
  type SessionStatus,
  statusOf,
} from "./phase.ts";
import { type PushAction, PushProcessor } from "./push-processor.ts";
import { PushTraces } from "./push-traces.ts";
import { RollbackGuard } from "./rollback-guard.ts";

/** Hellos without an answer after which the agent warns. They take about a minute. */
const UNANSWERED_HELLOS = 12;

/** Frozen placeholder for the effect list between steps. */
const NO_EFFECTS: AgentEffect[] = [];
Object.freeze(NO_EFFECTS);

/**
 * One agent's session with the gateways, as a state machine without I/O: `step` takes a message and
 * returns effects. The installed policy stays installed when the session is lost.
 */
export class AgentSession {
  readonly #env: AgentEnv;
  readonly #pushes: PushProcessor;
  readonly #reconciler: DriftReconciler;
  readonly #traces: PushTraces;
  readonly #identity: IdentityGuard;
  readonly #rollback: RollbackGuard;
  #phase: Phase = { kind: "closed" };
  #attempt = 0;
  /** Hellos sent since the last session was opened. */
  #unanswered = 0;
  /** The mode reported in the last Hello. */
  #reportedMode: EnforcementMode = EnforcementMode.UNSPECIFIED;
  #lastSession = 0n;
  #inventory: InventoryReport | undefined;
  /**
   * True if the inventory changed while dialling, so the acknowledged Hello may carry an old one.
   */
  #isInventoryLate = false;
  /** True until a gateway has been told that it may resend bodies that this host refused. */
  #retriesRefused = true;
  #flows: FlowWatermark = { id: 0n, untilS: 0 };
  /** True if the next heartbeat has news and must not be skipped. */
  #isHeartbeatUrgent = false;
  /** Effects collected during the current step. */
  #out: AgentEffect[] = NO_EFFECTS;

  constructor(env: AgentEnv, boot: BootState) {
    this.#env = env;
    this.#pushes = new PushProcessor(boot);
    this.#reconciler = new DriftReconciler(env.workload, this.#pushes);
    this.#traces = new PushTraces(env.workload);
    this.#identity = new IdentityGuard(env);
    this.#rollback = new RollbackGuard(env.workload, this.#pushes, boot.rollback);
  }

  /** The session's status, for display. */
  get status(): SessionStatus {
    const status = statusOf(
      this.#env.workload,
      this.#phase,
      this.#pushes,
      this.#reconciler.driftCount,
    );
    return this.#identity.isRefused
      ? { ...status, duplicate: true, detail: DUPLICATE_STATUS }
      : status;
  }

  /** Digests of the policies that the host refuses, oldest first. */
  get refused(): PushProcessor["refused"] {
    return this.#pushes.refused;
  }

  /** The installed policy, stored or not. Undefined if there is none or it is unknown. */
  get inForce(): PolicyRecord | undefined {
    return this.#pushes.inForce;
  }

  /** Handles one message and returns effects, which must be performed in order. */
  step(message: AgentMessage, moment: StepClock): readonly AgentEffect[] {
    const out: AgentEffect[] = [];
    this.#out = out;
    this.#handleMessage(message, moment);
    // Drop the reference, so that an idle session does not retain the last message.
    this.#out = NO_EFFECTS;
    return out;
  }

  #handleMessage(message: AgentMessage, moment: StepClock): void {
    switch (message.kind) {
      case "start":
        this.#timer(TIMERS.drift, Math.ceil(moment.random() * this.#pushes.nextCheckDelayMs));
        this.#timer(TIMERS.counters, Math.ceil(moment.random() * COUNTERS_MS));
        this.#dial(moment);
        break;
      case "reconnected":
        this.#attempt = 0;
        this.#dialLater(moment);
        break;
      case "stop":
        if (this.#phase.kind === "open") this.#sendUp(encodeFarewell(this.#phase.session), moment);
        this.#phase = { kind: "closed" };
        for (const id of Object.values(TIMERS)) this.#out.push({ kind: "cancel-timer", id });
        break;
      case "timer":
        this.#onTimer(message.id, moment);
        break;
      case "delivery":
        this.#onDelivery(message.payload, moment, message.trace);
        break;
      case "applied":
        this.#onApplied(message.outcome, moment);
        break;
      case "inventory":
        this.#onInventory(message.report, moment);
        break;
      case "drift":
        this.#out.push(...this.#reconciler.onChecked(message.repaired, message.detail));
        if (message.repaired > 0) this.#scheduleEarlyHeartbeat();
        break;
      case "drift-failed":
        this.#out.push(...this.#reconciler.onCheckFailed(message.detail));
        this.#scheduleEarlyHeartbeat();
        break;
      case "judge":
        this.#retryRefused(moment, message.name);
        break;
      case "counters":
        this.#onCounters(message.reading, moment);
        break;
      case "flows":
        this.#flows = message.reach;
        if (message.part !== undefined && this.#phase.kind === "open") {
          this.#sendUp(encodeFlows(this.#phase.session, message.part), moment);
        }
        break;
      default:
        message satisfies never;
    }
  }

  /** Sends Hello with a new nonce, and repeats it until a HelloAck with that nonce arrives. */
  #dial(moment: StepClock): void {
    this.#leaveSession(moment);
    this.#phase = { kind: "dialling", nonce: this.#identity.newNonce(moment) };
    this.#sendHello(moment);
  }

  /** Like `#dial`, but after a random delay to avoid a thundering herd. */
  #dialLater(moment: StepClock): void {
    if (this.#phase.kind === "closed") return;
    this.#leaveSession(moment);
    this.#phase = { kind: "dialling", nonce: this.#identity.newNonce(moment) };
    const { random } = moment;
    const delayMs =
      this.#attempt === 0 ? firstDelayMs(random) : helloDelayMs(this.#attempt, random);
    this.#timer(TIMERS.hello, delayMs);
  }

  /** Leaves the current session and discards its queued pushes. */
  #leaveSession(moment: StepClock): void {
    const phase = this.#phase;
    if (phase.kind === "open" && moment.monotonicMs - phase.sinceMs >= HEALTHY_MS) {
      this.#attempt = 0;
    }
    this.#pushes.clearQueue();
  }

  #sendHello(moment: StepClock): void {
    if (this.#phase.kind !== "dialling") return;
    this.#reportedMode = this.#pushes.mode;
    const payload = encodeHello(this.#env, {
      nonce: this.#phase.nonce,
      lastSession: this.#lastSession,
      ...this.#pushes.claimed,
      latest: this.#pushes.latest,
      mode: this.#reportedMode,
      isUnstored: this.#pushes.hasUnstoredPolicy,
      refused: this.#pushes.refused,
      refusedDetail: this.#pushes.refusedDetail,
      retriesRefused: this.#retriesRefused,
      inventory: this.#inventory,
      ...this.#identity.claim(moment),
    });
    this.#out.push({ kind: "publish", subject: this.#env.subjects.hello, payload });
    this.#timer(TIMERS.hello, helloDelayMs(this.#attempt, moment.random));
    this.#attempt += 1;
    this.#unanswered += 1;
    // Gateways do not answer a revoked key, so the agent cannot tell which cause applies.
    if (this.#unanswered === UNANSWERED_HELLOS && !this.#identity.isRefused) {
      this.#log("warn", "no agent-gateway answers; the installed policy stays in force", {
        workload: this.#env.workload,
        reason: "the control plane is unreachable, or this host's key was revoked",
      });
    }
  }

  #onTimer(id: string, moment: StepClock): void {
    switch (id) {
      case TIMERS.hello:
        this.#sendHello(moment);
        break;
      case TIMERS.heartbeat:
        this.#onHeartbeat(moment);
        break;
      case TIMERS.drift:
        this.#out.push(...this.#reconciler.onTimer(moment.monotonicMs));
        this.#retryRefused(moment);
        break;
      case TIMERS.rollback:
        this.#out.push(...this.#rollback.check(moment.monotonicMs));
        break;
      case TIMERS.counters:
        this.#timer(TIMERS.counters, COUNTERS_MS);
        this.#out.push({ kind: "read-counters" });
        break;
      default:
        break;
    }
  }

  #onHeartbeat(moment: StepClock): void {
    const phase = this.#phase;
    if (phase.kind !== "open") return;
    if (moment.monotonicMs - phase.lastSeenMs > phase.intervalMs * DEAD_INTERVALS) {
      this.#count("agent_sessions_dead_total");
      this.#dial(moment);
      return;
    }
    // Any sent message proves liveness, so it postpones the heartbeat.
    const dueMs = this.#isHeartbeatUrgent
      ? 0
      : phase.saidMs + phase.intervalMs - moment.monotonicMs;
    if (dueMs <= 0) {
      const { record, installed } = this.#pushes.claimed;
      const { session, lastSeq } = phase;
      const { driftCount } = this.#reconciler;
      this.#isHeartbeatUrgent = false;
      this.#sendUp(
        encodeHeartbeat(session, record, installed, lastSeq, driftCount, this.#flows),
        moment,
      );
    }
    this.#timer(TIMERS.heartbeat, dueMs <= 0 ? phase.intervalMs : Math.ceil(dueMs));
  }

  #onDelivery(payload: Uint8Array, moment: StepClock, trace: string | undefined): void {
    let down: Down;
    try {
      down = decodeDown(payload);
    } catch {
      this.#count("agent_malformed_downs_total");
      return;
    }
    if (down.workloadId !== this.#env.workload) {
      this.#count("agent_foreign_downs_total");
      return;
    }
    this.#out.push(...this.#identity.receive(down, this.#phase, moment));
    if (down.body.case === "identityProbe" || down.body.case === "helloRefused") return;
    if (down.body.case === "helloAck") {
      this.#onHelloAck(down, down.body.value, moment);
      return;
    }
    const phase = this.#phase;
    if (phase.kind !== "open" || down.session !== phase.session) {
      this.#count("agent_other_session_downs_total");
      return;
    }
    phase.lastSeenMs = moment.monotonicMs;
    this.#out.push(...this.#rollback.onGatewayMessage(down, moment.monotonicMs));
    if (down.body.case === "pulse") {
      if (down.body.value.lastSeq > phase.lastSeq) {
        this.#count("agent_sequence_gaps_total");
        this.#dial(moment);
      }
      return;
    }
    if (down.body.case === "directive") {
      this.#onDirective(down.body.value, moment);
      return;
    }
    if (down.body.case === "flowsStored") {
      const { day, id } = down.body.value;
      this.#out.push({ kind: "flows-stored", day, id });
      return;
    }
    this.#traces.startSpan(down, trace, moment);
    this.#onSequenced(phase, down, moment);
  }

  #onHelloAck(down: Down, ack: HelloAck, moment: StepClock): void {
    const expected = this.#phase.kind === "closed" ? undefined : this.#phase.nonce;
    if (ack.nonce !== expected || down.session <= this.#lastSession) {
      this.#count("agent_other_session_downs_total");
      return;
    }
    this.#pushes.clearQueue();
    this.#lastSession = down.session;
    this.#identity.onSessionOpened(down.session, moment);
    this.#out.push(...this.#rollback.onGatewayMessage(down, moment.monotonicMs));
    this.#retriesRefused = false;
    this.#unanswered = 0;
    const open = createOpenPhase(down, ack, this.#env.subjects.up(ack.gateway), moment.monotonicMs);
    this.#phase = open;
    this.#out.push({ kind: "cancel-timer", id: TIMERS.hello });
    this.#timer(TIMERS.heartbeat, Math.ceil(open.intervalMs * (0.5 + moment.random() / 2)));
    if (this.#isInventoryLate && this.#inventory !== undefined) {
      this.#onInventory(this.#inventory, moment);
    }
  }

  #onSequenced(phase: OpenPhase, down: Down, moment: StepClock): void {
    if (down.seq <= phase.lastSeq) {
      this.#count("agent_repeated_downs_total");
      return;
    }
    if (down.seq !== phase.lastSeq + 1n || this.#pushes.full) {
      this.#count("agent_sequence_gaps_total");
      this.#dial(moment);
      return;
    }
    phase.lastSeq = down.seq;
    phase.state = "";
    this.#perform(this.#pushes.push(down), moment);
  }

  #onDirective(directive: Directive, moment: StepClock): void {
    const fields = { workload: this.#env.workload, reason: directive.reason };
    switch (directive.kind) {
      case DirectiveKind.RECONNECT:
        this.#log("info", "the agent-gateway asked this agent to reconnect", fields);
        if (directive.gatewayGone) this.#attempt = 0;
        this.#dialLater(moment);
        break;
      case DirectiveKind.REENROL:
        this.#log("warn", "gateway requested re-enrolment", fields);
        break;
      default:
        this.#count("agent_malformed_downs_total");
    }
  }

  #perform(actions: readonly PushAction[], moment: StepClock): void {
    for (const action of actions) {
      if (action.kind === "ack") {
        this.#onAck(action, moment);
      } else {
        this.#out.push(...this.#rollback.beforePush(action, moment.monotonicMs), action);
      }
    }
  }

  #onAck({ down, status, detail }: PushAction & { kind: "ack" }, moment: StepClock): void {
    const span = this.#traces.endSpan(down, status, ackLabel(status), detail, moment);
    if (span !== undefined) this.#out.push(span);
    const labels = { status: ackLabel(status) };
    this.#out.push({ kind: "count", name: "agent_acks_total", labels });
    if (status !== AckStatus.APPLIED) {
      const fields = { workload: this.#env.workload, version: String(down.headVersion), detail };
      const refused = status === AckStatus.REFUSED;
      this.#log(
        "warn",
        refused
          ? "policy refused"
          : "policy update does not fit the agent's current state; not applied",
        fields,
      );
    }
    // An apply may outlive its session. The next Hello or Heartbeat then reports the result.
    if (this.#phase.kind === "open" && this.#phase.session === down.session) {
      this.#sendUp(encodeAck(down.session, down, status, detail), moment, span?.trace);
    }
  }

  #onInventory(report: InventoryReport, moment: StepClock): void {
    this.#inventory = report;
    this.#isInventoryLate = this.#phase.kind === "dialling";
    if (this.#phase.kind === "open")
      this.#sendUp(encodeInventory(this.#phase.session, report), moment);
  }

  #onApplied(outcome: ApplyOutcome, moment: StepClock): void {
    const actions = this.#pushes.onApplied(outcome);
    const isOwn = !actions.some(({ kind }) => kind === "ack");
    const wasRollback = this.#rollback.isApplying;
    this.#out.push(...this.#rollback.onApplied(moment.monotonicMs));
    this.#perform(actions, moment);
    this.#out.push(...this.#reconciler.onApplied(outcome, isOwn && !wasRollback));
    if (wasRollback && (outcome.kind === "applied" || outcome.kind === "unstored")) {
      // Earlier Hellos claim the abandoned policy, and their backoff no longer applies.
      this.#attempt = 0;
      this.#dialLater(moment);
    } else if (outcome.kind === "overtaken" && outcome.mode !== this.#reportedMode) {
      // The gateway has the wrong mode for this host, so start a new session immediately.
      if (this.#phase.kind !== "closed") this.#dial(moment);
    } else if (isOwn && outcome.kind === "applied" && this.#phase.kind === "open") {
      // A retry has no push to acknowledge, so report the new state in a Hello.
      this.#dialLater(moment);
    }
  }

  /** Sends a new Hello if it is time to retry the bodies that the host refused. */
  #retryRefused(moment: StepClock, judge?: string): void {
    if (this.#reconciler.shouldRetryRefused(moment.monotonicMs, judge)) {
      this.#pushes.clearRefused();
      this.#retriesRefused = true;
      this.#dialLater(moment);
    }
  }

  /** Schedules an early heartbeat to report changes on the host. Changes in a burst share one. */
  #scheduleEarlyHeartbeat(): void {
    if (this.#phase.kind === "open" && !this.#isHeartbeatUrgent) {
      this.#isHeartbeatUrgent = true;
      this.#timer(TIMERS.heartbeat, Math.min(REPAIR_REPORT_DELAY_MS, this.#phase.intervalMs));
    }
  }

  #onCounters(reading: CounterReading | undefined, moment: StepClock): void {
    const record = this.#pushes.latest;
    if (this.#phase.kind === "open" && reading !== undefined && record !== undefined) {
      this.#sendUp(encodeCounters(this.#phase.session, record, reading), moment);
    }
  }

  #sendUp(payload: Uint8Array, { monotonicMs }: StepClock, trace?: string): void {
    if (this.#phase.kind === "open") {
      this.#phase.saidMs = monotonicMs;
      this.#out.push({ kind: "publish", subject: this.#phase.up, payload, trace });
    }
  }

  #timer(id: string, delayMs: number): void {
    this.#out.push({ kind: "timer", id, delayMs });
  }

  #count(name: string): void {
    this.#out.push({ kind: "count", name });
  }

  #log(level: "info" | "warn", message: string, fields: Readonly<Record<string, string>>): void {
    this.#out.push({ kind: "log", level, message, fields });
  }
}
