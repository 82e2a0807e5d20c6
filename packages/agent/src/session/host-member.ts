import { AckStatus, type Down, EnforcementMode } from "@ringwall/wire";
import type { ApplyOutcome } from "../apply.ts";
import type { CounterReading } from "../backend/backend.ts";
import type { BootState } from "../boot.ts";
import { ackLabel } from "./ack-label.ts";
import { DriftReconciler } from "./drift-reconciler.ts";
import { encodeAck, encodeCounters } from "./encode-up.ts";
import type { HelloClaims, Link } from "./link.ts";
import { type PushAction, PushProcessor } from "./push-processor.ts";
import { PushTraces } from "./push-traces.ts";
import { RollbackGuard } from "./rollback-guard.ts";

/** The host's own policy in a session: its pushes, acknowledgements, drift and rollback. */
export class HostMember {
  readonly pushes: PushProcessor;
  readonly #link: Link;
  readonly #reconciler: DriftReconciler;
  readonly #traces: PushTraces;
  readonly #rollback: RollbackGuard;
  /** The mode reported in the last Hello. */
  #reportedMode: EnforcementMode = EnforcementMode.UNSPECIFIED;
  /** True until a gateway has been told that it may resend bodies that this host refused. */
  #retriesRefused = true;

  constructor(workload: string, link: Link, boot: BootState) {
    this.#link = link;
    this.pushes = new PushProcessor(boot);
    this.#reconciler = new DriftReconciler(workload, this.pushes);
    this.#traces = new PushTraces(workload);
    this.#rollback = new RollbackGuard(workload, this.pushes, boot.rollback);
  }

  /** Number of differences repaired in the live ruleset since start. */
  get driftCount(): number {
    return this.#reconciler.driftCount;
  }

  /** Returns the host's claim for a Hello that is about to be sent. */
  claim(): Omit<HelloClaims, "inventory" | "guests"> {
    const { claimed, latest, mode, hasUnstoredPolicy, refused, refusedDetail } = this.pushes;
    this.#reportedMode = mode;
    return {
      ...claimed,
      latest,
      mode,
      isUnstored: hasUnstoredPolicy,
      refused,
      refusedDetail,
      retriesRefused: this.#retriesRefused,
    };
  }

  onOpened(): void {
    this.#retriesRefused = false;
  }

  /** Handles any message of the agent's own session. */
  onContact(down: Down): void {
    this.#link.emit(...this.#rollback.onGatewayMessage(down, this.#nowMs));
  }

  onPush(down: Down, trace: string | undefined): void {
    this.#traces.startSpan(down, trace, this.#link.moment);
    this.#perform(this.pushes.push(down));
  }

  onApplied(outcome: ApplyOutcome): void {
    const link = this.#link;
    const actions = this.pushes.onApplied(outcome);
    const isOwn = !actions.some(({ kind }) => kind === "ack");
    const wasRollback = this.#rollback.isApplying;
    link.emit(...this.#rollback.onApplied(this.#nowMs));
    this.#perform(actions);
    link.emit(...this.#reconciler.onApplied(outcome, isOwn && !wasRollback));
    if (wasRollback && (outcome.kind === "applied" || outcome.kind === "unstored")) {
      // Earlier Hellos claim the abandoned policy, and their backoff no longer applies.
      link.resetBackoff();
      link.dialLater();
    } else if (outcome.kind === "overtaken" && outcome.mode !== this.#reportedMode) {
      // The gateway has the wrong mode for this host, so start a new session immediately.
      if (link.phase.kind !== "closed") link.dial();
    } else if (isOwn && outcome.kind === "applied" && link.phase.kind === "open") {
      // A retry has no push to acknowledge, so report the new state in a Hello.
      link.dialLater();
    }
  }

  onDriftTimer(): void {
    this.#link.emit(...this.#reconciler.onTimer(this.#nowMs));
    this.retryRefused();
  }

  onDriftChecked(repaired: number, detail: string): void {
    this.#link.emit(...this.#reconciler.onChecked(repaired, detail));
    if (repaired > 0) this.#link.scheduleEarlyHeartbeat();
  }

  onDriftCheckFailed(detail: string): void {
    this.#link.emit(...this.#reconciler.onCheckFailed(detail));
    this.#link.scheduleEarlyHeartbeat();
  }

  onRollbackTimer(): void {
    this.#link.emit(...this.#rollback.check(this.#nowMs));
  }

  onCounters(reading: CounterReading | undefined): void {
    const record = this.pushes.latest;
    if (reading !== undefined && record !== undefined) {
      this.#link.send((session) => encodeCounters(session, record, reading));
    }
  }

  /** Sends a new Hello if it is time to retry the bodies that the host refused. */
  retryRefused(validatorVersion?: string): void {
    if (this.#reconciler.shouldRetryRefused(this.#nowMs, validatorVersion)) {
      this.pushes.clearRefused();
      this.#retriesRefused = true;
      this.#link.dialLater();
    }
  }

  get #nowMs(): number {
    return this.#link.moment.monotonicMs;
  }

  #perform(actions: readonly PushAction[]): void {
    for (const action of actions) {
      if (action.kind === "ack") this.#acknowledge(action);
      else this.#link.emit(...this.#rollback.beforePush(action, this.#nowMs), action);
    }
  }

  #acknowledge({ down, status, detail }: PushAction & { kind: "ack" }): void {
    const link = this.#link;
    const span = this.#traces.endSpan(down, status, ackLabel(status), detail, link.moment);
    if (span !== undefined) link.emit(span);
    link.emit({ kind: "count", name: "agent_acks_total", labels: { status: ackLabel(status) } });
    if (status !== AckStatus.APPLIED) {
      const message =
        status === AckStatus.REFUSED
          ? "policy refused"
          : "policy update does not fit the agent's current state; not applied";
      link.log("warn", message, { version: String(down.headVersion), detail });
    }
    // An apply may outlive its session. The next Hello or Heartbeat then reports the result.
    if (link.session === down.session) {
      link.send((session) => encodeAck(session, down, status, detail), span?.trace);
    }
  }
}
