import type { CounterReading } from "@ringwall/host-table";
import { AckStatus, type Down, EnforcementMode } from "@ringwall/wire";
import type { ApplyOutcome } from "../apply.ts";
import type { BootState } from "../boot.ts";
import { ApplyQueue, type ApplyTarget } from "./apply-queue.ts";
import { TIMERS } from "./contract.ts";
import { encodeAck, encodeCounters } from "./encode-up.ts";
import { faultOf, HostInstaller } from "./host-installer.ts";
import type { HelloClaims, Link } from "./link.ts";
import type { ProblemReport } from "./problem-report.ts";
import { RollbackGuard } from "./rollback-guard.ts";

const NAMES = { timer: TIMERS.drift, policy: "policy", rules: "live ruleset" } as const;

/** A host failure is not the body's fault, so it is OUT_OF_STEP and the gateway resends the body. */
const ACK_OF = {
  applied: AckStatus.APPLIED,
  refused: AckStatus.REFUSED,
  unstored: AckStatus.OUT_OF_STEP,
  overtaken: AckStatus.OUT_OF_STEP,
  failed: AckStatus.OUT_OF_STEP,
} as const;

/** The host's own policy in a session: its claim, its wire format and its rollback. */
export class HostMember implements ApplyTarget {
  readonly names = NAMES;
  readonly installer: HostInstaller;
  readonly queue: ApplyQueue;
  readonly #link: Link;
  readonly #problems: ProblemReport;
  readonly #rollback: RollbackGuard;
  /** The push that is being applied. */
  #push: Down | undefined;
  /** The mode reported in the last Hello. */
  #reportedMode: EnforcementMode = EnforcementMode.UNSPECIFIED;

  constructor(workload: string, link: Link, boot: BootState, problems: ProblemReport) {
    this.#link = link;
    this.#problems = problems;
    this.installer = new HostInstaller(boot);
    this.queue = new ApplyQueue(workload, link, this);
    this.#rollback = new RollbackGuard(workload, this.installer, boot.rollback, () => link.dial());
  }

  get hasRefused(): boolean {
    return this.installer.refused.length > 0;
  }

  /** Returns the host's claim for a Hello that is about to be sent. */
  claim(): Omit<HelloClaims, "inventory" | "guests"> {
    const { claimed, latest, mode, hasUnstoredPolicy, refused, refusedDetail } = this.installer;
    this.#reportedMode = mode;
    return {
      ...claimed,
      latest,
      inputs: this.installer.inputs,
      mode,
      isUnstored: hasUnstoredPolicy,
      refused,
      refusedDetail,
      retriesRefused: this.queue.retriesRefused,
      problems: this.#problems.ofHost,
    };
  }

  clearQueue(): void {
    this.queue.clear();
    this.installer.clearChunks();
  }

  /** Handles any message of the agent's own session. */
  onContact(down: Down): void {
    this.#link.emit(...this.#rollback.onGatewayMessage(down, this.#nowMs));
  }

  begin(push: Down | undefined): void {
    const action = push === undefined ? this.installer.retry() : this.installer.push(push);
    this.#push = action && push;
    if (action?.kind === "out-of-step") this.#acknowledge(AckStatus.OUT_OF_STEP, false);
    if (action?.kind !== "apply") return;
    if (push !== undefined) this.#link.emit(...this.#rollback.beforePush(action, this.#nowMs));
    this.#link.emit(action);
  }

  onApplied(outcome: ApplyOutcome): void {
    const link = this.#link;
    const fault = faultOf(outcome);
    const wasRollback = this.#rollback.isApplying;
    this.installer.onApplied(outcome);
    link.emit(...this.#rollback.onApplied(this.#nowMs));
    this.#acknowledge(ACK_OF[outcome.kind], fault !== undefined);
    this.queue.finish(fault);
    if (wasRollback && (outcome.kind === "applied" || outcome.kind === "unstored")) {
      // Earlier Hellos claim the abandoned policy, and their backoff no longer applies.
      link.resetBackoff();
      link.dialLater();
    } else if (outcome.kind === "overtaken" && outcome.mode !== this.#reportedMode) {
      // The gateway has the wrong mode for this host, so start a new session immediately.
      if (link.phase.kind !== "closed") link.dial();
    }
  }

  check(): boolean {
    const { inForce } = this.installer;
    if (inForce === undefined) return false;
    this.#link.emit({ kind: "check-drift", policy: inForce.policy });
    return true;
  }

  onCheckFailed(error: string): void {
    this.installer.markUnknown(error);
    this.queue.onChecked({ repaired: 0, detail: "" }, error);
  }

  onRollbackTimer(): void {
    this.#link.emit(...this.#rollback.check(this.#nowMs));
  }

  onCounters(reading: CounterReading | undefined): void {
    const record = this.installer.latest;
    if (reading !== undefined && record !== undefined) {
      this.#link.send((session) => encodeCounters(session, record, reading));
    }
  }

  readValidatorVersion(): void {
    this.#link.emit({ kind: "read-validator-version" });
  }

  clearRefused(): void {
    this.installer.clearRefused();
  }

  get #nowMs(): number {
    return this.#link.moment.monotonicMs;
  }

  #acknowledge(status: AckStatus, isFault: boolean): void {
    const push = this.#push;
    if (push === undefined) return;
    this.#push = undefined;
    const { detail, record } = this.installer;
    const { body, headVersion: version } = push;
    const hasWrongBase = body.case === "delta" && body.value.fromVersion !== record?.policy.version;
    const rejection = { head: { version }, status, detail, isFault, hasWrongBase };
    const rejections = status === AckStatus.APPLIED ? [] : [rejection];
    this.queue.acknowledge(push, rejections, (session) =>
      encodeAck(session, push, status, detail, this.#problems.ofHost),
    );
  }
}
