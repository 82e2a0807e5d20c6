import type { Moment } from "@ringwall/actor";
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
import { ackWord } from "./ack-word.ts";
import { firstDelayMs, HEALTHY_MS, helloDelayMs } from "./backoff.ts";
import { Caretaker } from "./caretaker.ts";
import {
  type AgentEffect,
  type AgentEnv,
  type AgentMessage,
  COUNTERS_MS,
  DEAD_INTERVALS,
  type FlowReach,
  REPAIRS_MS,
  TIMERS,
} from "./contract.ts";
import { DUPLICATE_STATUS, IdentityGuard } from "./identity-guard.ts";
import { Intake, type IntakeAction } from "./intake.ts";
import { type Open, openedBy, type Phase, type SessionStatus, statusOf } from "./phase.ts";
import { PushTraces } from "./push-traces.ts";
import { readDown } from "./read-down.ts";
import { RollbackGuard } from "./rollback-guard.ts";
import {
  encodeAck,
  encodeCounters,
  encodeFarewell,
  encodeFlows,
  encodeHeartbeat,
  encodeHello,
  encodeInventory,
} from "./up.ts";

/** Frozen placeholder for the effect list between steps. */
const NOTHING: AgentEffect[] = [];
Object.freeze(NOTHING);

/**
 * One agent's session with the gateways, as a state machine without I/O: `step` takes a message and
 * returns effects. The installed policy stays installed when the session is lost.
 */
export class AgentSession {
  readonly #env: AgentEnv;
  readonly #intake: Intake;
  readonly #caretaker: Caretaker;
  readonly #traces: PushTraces;
  readonly #identity: IdentityGuard;
  readonly #rollback: RollbackGuard;
  #phase: Phase = { kind: "closed" };
  #attempt = 0;
  /** The mode reported in the last Hello. */
  #saidMode: EnforcementMode = EnforcementMode.UNSPECIFIED;
  #lastSession = 0n;
  #inventory: InventoryReport | undefined;
  /**
   * True if the inventory changed while dialling, so the acknowledged Hello may carry an old one.
   */
  #isInventoryLate = false;
  /** True until a gateway has been told that it may resend bodies that this host refused. */
  #retriesRefused = true;
  #flows: FlowReach = { id: 0n, untilS: 0 };
  /** True if the next heartbeat has news and must not be skipped. */
  #beatNow = false;
  /** Effects collected during the current step. */
  #out: AgentEffect[] = NOTHING;

  constructor(env: AgentEnv, boot: BootState) {
    this.#env = env;
    this.#intake = new Intake(boot);
    this.#caretaker = new Caretaker(env.workload, this.#intake);
    this.#traces = new PushTraces(env.workload);
    this.#identity = new IdentityGuard(env);
    this.#rollback = new RollbackGuard(env.workload, this.#intake, boot.rollback);
  }

  /** The session's status, for display. */
  get status(): SessionStatus {
    const status = statusOf(
      this.#env.workload,
      this.#phase,
      this.#intake,
      this.#caretaker.driftCount,
    );
    return this.#identity.isRefused
      ? { ...status, duplicate: true, detail: DUPLICATE_STATUS }
      : status;
  }

  /** Digests of the policies that the host refuses, oldest first. */
  get refused(): Intake["refused"] {
    return this.#intake.refused;
  }

  /** The installed policy, stored or not. Undefined if there is none or it is unknown. */
  get inForce(): PolicyRecord | undefined {
    return this.#intake.inForce;
  }

  /** Handles one message and returns effects, which must be performed in order. */
  step(message: AgentMessage, moment: Moment): readonly AgentEffect[] {
    const out: AgentEffect[] = [];
    this.#out = out;
    this.#take(message, moment);
    // Drop the reference, so that an idle session does not retain the last message.
    this.#out = NOTHING;
    return out;
  }

  #take(message: AgentMessage, moment: Moment): void {
    switch (message.kind) {
      case "start":
        this.#timer(TIMERS.drift, Math.ceil(moment.random() * this.#intake.pauseMs));
        this.#timer(TIMERS.counters, Math.ceil(moment.random() * COUNTERS_MS));
        this.#dial(moment);
        break;
      case "reconnected":
        this.#attempt = 0;
        this.#dialLater(moment);
        break;
      case "stop":
        if (this.#phase.kind === "open") this.#up(encodeFarewell(this.#phase.session), moment);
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
        this.#out.push(...this.#caretaker.compared(message.repaired, message.detail));
        if (message.repaired > 0) this.#beatSoon();
        break;
      case "drift-failed":
        this.#out.push(...this.#caretaker.failed(message.detail));
        this.#beatSoon();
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
          this.#up(encodeFlows(this.#phase.session, message.part), moment);
        }
        break;
      default:
        message satisfies never;
    }
  }

  /** Sends Hello with a new nonce, and repeats it until a HelloAck with that nonce arrives. */
  #dial(moment: Moment): void {
    this.#undial(moment);
    this.#phase = { kind: "dialling", nonce: this.#identity.newNonce(moment) };
    this.#sayHello(moment);
  }

  /** Like `#dial`, but after a random delay to avoid a thundering herd. */
  #dialLater(moment: Moment): void {
    if (this.#phase.kind === "closed") return;
    this.#undial(moment);
    this.#phase = { kind: "dialling", nonce: this.#identity.newNonce(moment) };
    const { random } = moment;
    const delayMs =
      this.#attempt === 0 ? firstDelayMs(random) : helloDelayMs(this.#attempt, random);
    this.#timer(TIMERS.hello, delayMs);
  }

  /** Leaves the current session and discards its queued pushes. */
  #undial(moment: Moment): void {
    const phase = this.#phase;
    if (phase.kind === "open" && moment.monotonicMs - phase.sinceMs >= HEALTHY_MS) {
      this.#attempt = 0;
    }
    this.#intake.forget();
  }

  #sayHello(moment: Moment): void {
    if (this.#phase.kind !== "dialling") return;
    this.#saidMode = this.#intake.mode;
    const payload = encodeHello(this.#env, {
      nonce: this.#phase.nonce,
      lastSession: this.#lastSession,
      ...this.#intake.claimed,
      latest: this.#intake.latest,
      mode: this.#saidMode,
      isUnstored: this.#intake.hasFound,
      refused: this.#intake.refused,
      refusedDetail: this.#intake.refusedDetail,
      retriesRefused: this.#retriesRefused,
      inventory: this.#inventory,
      ...this.#identity.claim(moment),
    });
    this.#out.push({ kind: "publish", subject: this.#env.subjects.hello, payload });
    this.#timer(TIMERS.hello, helloDelayMs(this.#attempt, moment.random));
    this.#attempt += 1;
  }

  #onTimer(id: string, moment: Moment): void {
    switch (id) {
      case TIMERS.hello:
        this.#sayHello(moment);
        break;
      case TIMERS.heartbeat:
        this.#onHeartbeat(moment);
        break;
      case TIMERS.drift:
        this.#out.push(...this.#caretaker.look(moment.monotonicMs));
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

  #onHeartbeat(moment: Moment): void {
    const phase = this.#phase;
    if (phase.kind !== "open") return;
    if (moment.monotonicMs - phase.heardMs > phase.intervalMs * DEAD_INTERVALS) {
      this.#count("agent_sessions_dead_total");
      this.#dial(moment);
      return;
    }
    // Any sent message proves liveness, so it postpones the heartbeat.
    const dueMs = this.#beatNow ? 0 : phase.saidMs + phase.intervalMs - moment.monotonicMs;
    if (dueMs <= 0) {
      const { record, installed } = this.#intake.claimed;
      const { session, lastSeq } = phase;
      const { driftCount } = this.#caretaker;
      this.#beatNow = false;
      this.#up(
        encodeHeartbeat(session, record, installed, lastSeq, driftCount, this.#flows),
        moment,
      );
    }
    this.#timer(TIMERS.heartbeat, dueMs <= 0 ? phase.intervalMs : Math.ceil(dueMs));
  }

  #onDelivery(payload: Uint8Array, moment: Moment, trace: string | undefined): void {
    let down: Down;
    try {
      down = readDown(payload);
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
    phase.heardMs = moment.monotonicMs;
    this.#out.push(...this.#rollback.heard(down, moment.monotonicMs));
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
    this.#traces.came(down, trace, moment);
    this.#onSequenced(phase, down, moment);
  }

  #onHelloAck(down: Down, ack: HelloAck, moment: Moment): void {
    const expected = this.#phase.kind === "closed" ? undefined : this.#phase.nonce;
    if (ack.nonce !== expected || down.session <= this.#lastSession) {
      this.#count("agent_other_session_downs_total");
      return;
    }
    this.#intake.forget();
    this.#lastSession = down.session;
    this.#identity.opened(down.session, moment);
    this.#out.push(...this.#rollback.heard(down, moment.monotonicMs));
    this.#retriesRefused = false;
    const open = openedBy(down, ack, this.#env.subjects.up(ack.gateway), moment.monotonicMs);
    this.#phase = open;
    this.#out.push({ kind: "cancel-timer", id: TIMERS.hello });
    this.#timer(TIMERS.heartbeat, Math.ceil(open.intervalMs * (0.5 + moment.random() / 2)));
    if (this.#isInventoryLate && this.#inventory !== undefined) {
      this.#onInventory(this.#inventory, moment);
    }
  }

  #onSequenced(phase: Open, down: Down, moment: Moment): void {
    if (down.seq <= phase.lastSeq) {
      this.#count("agent_repeated_downs_total");
      return;
    }
    if (down.seq !== phase.lastSeq + 1n || this.#intake.full) {
      this.#count("agent_sequence_gaps_total");
      this.#dial(moment);
      return;
    }
    phase.lastSeq = down.seq;
    phase.state = "";
    this.#perform(this.#intake.push(down), moment);
  }

  #onDirective(directive: Directive, moment: Moment): void {
    const fields = { workload: this.#env.workload, reason: directive.reason };
    switch (directive.kind) {
      case DirectiveKind.RECONNECT:
        this.#log("info", "gateway requested a reconnect", fields);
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

  #perform(actions: readonly IntakeAction[], moment: Moment): void {
    for (const action of actions) {
      if (action.kind === "ack") {
        this.#onAck(action, moment);
      } else {
        this.#out.push(...this.#rollback.beforePush(action, moment.monotonicMs), action);
      }
    }
  }

  #onAck({ down, status, detail }: IntakeAction & { kind: "ack" }, moment: Moment): void {
    const span = this.#traces.ended(down, status, ackWord(status), detail, moment);
    if (span !== undefined) this.#out.push(span);
    const labels = { status: ackWord(status) };
    this.#out.push({ kind: "count", name: "agent_acks_total", labels });
    if (status !== AckStatus.APPLIED) {
      const fields = { workload: this.#env.workload, version: String(down.headVersion), detail };
      const refused = status === AckStatus.REFUSED;
      this.#log("warn", refused ? "policy refused" : "push out of step", fields);
    }
    // An apply may outlive its session. The next Hello or Heartbeat then reports the result.
    if (this.#phase.kind === "open" && this.#phase.session === down.session) {
      this.#up(encodeAck(down.session, down, status, detail), moment, span?.trace);
    }
  }

  #onInventory(report: InventoryReport, moment: Moment): void {
    this.#inventory = report;
    this.#isInventoryLate = this.#phase.kind === "dialling";
    if (this.#phase.kind === "open") this.#up(encodeInventory(this.#phase.session, report), moment);
  }

  #onApplied(outcome: ApplyOutcome, moment: Moment): void {
    const actions = this.#intake.applied(outcome);
    const isOwn = !actions.some(({ kind }) => kind === "ack");
    const wasRollback = this.#rollback.isApplying;
    this.#out.push(...this.#rollback.applied(moment.monotonicMs));
    this.#perform(actions, moment);
    this.#out.push(...this.#caretaker.applied(outcome, isOwn && !wasRollback));
    if (wasRollback && (outcome.kind === "applied" || outcome.kind === "unstored")) {
      // Earlier Hellos claim the abandoned policy, and their backoff no longer applies.
      this.#attempt = 0;
      this.#dialLater(moment);
    } else if (outcome.kind === "overtaken" && outcome.mode !== this.#saidMode) {
      // The gateway has the wrong mode for this host, so start a new session immediately.
      if (this.#phase.kind !== "closed") this.#dial(moment);
    } else if (isOwn && outcome.kind === "applied" && this.#phase.kind === "open") {
      // A retry has no push to acknowledge, so report the new state in a Hello.
      this.#dialLater(moment);
    }
  }

  /** Sends a new Hello if it is time to retry the bodies that the host refused. */
  #retryRefused(moment: Moment, judge?: string): void {
    if (this.#caretaker.isDue(moment.monotonicMs, judge)) {
      this.#intake.forgetRefused();
      this.#retriesRefused = true;
      this.#dialLater(moment);
    }
  }

  /** Schedules an early heartbeat to report changes on the host. Changes in a burst share one. */
  #beatSoon(): void {
    if (this.#phase.kind === "open" && !this.#beatNow) {
      this.#beatNow = true;
      this.#timer(TIMERS.heartbeat, Math.min(REPAIRS_MS, this.#phase.intervalMs));
    }
  }

  #onCounters(reading: CounterReading | undefined, moment: Moment): void {
    const record = this.#intake.latest;
    if (this.#phase.kind === "open" && reading !== undefined && record !== undefined) {
      this.#up(encodeCounters(this.#phase.session, record, reading), moment);
    }
  }

  #up(payload: Uint8Array, { monotonicMs }: Moment, trace?: string): void {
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
