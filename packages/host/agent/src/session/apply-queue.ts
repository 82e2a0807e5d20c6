import { backoffMs } from "@ringwall/basics";
import type { DriftReport } from "@ringwall/host-table";
import { AckStatus, type Down } from "@ringwall/wire";
import type { HostFault } from "../host-fault.ts";
import { ackLabel } from "./ack-label.ts";
import { DRIFT_MS, REFUSED_RETRY_INTERVAL_MS, RETRY_MS } from "./contract.ts";
import type { Link } from "./link.ts";
import { PushTraces } from "./push-traces.ts";

/** Maximum number of queued pushes. Must exceed every gateway's in-flight window. */
const QUEUE_LIMIT = 128;

/** A table that a queue keeps current: the host's own, or that of its guests. */
export interface ApplyTarget {
  /** The id of its check timer, and what logs call its policies and its rules. */
  readonly names: Readonly<Record<"timer" | "policy" | "rules", string>>;
  readonly installer: {
    /** True while an update is in progress. */
    readonly isBusy: boolean;
    /** True from a failure until the latest policy is installed and stored. */
    readonly isBehind: boolean;
  };
  readonly hasRefused: boolean;
  /** Starts an update, which ends in `finish`. Without a push, applies the latest policy again. */
  begin(push: Down | undefined): void;
  /** Starts a drift check, which ends in `onChecked`. Returns false if none is possible now. */
  check(): boolean;
  /** Reads the nft and kernel versions, for `retryRefused`. */
  readValidatorVersion(): void;
  clearRefused(): void;
}

/** A pushed policy that was not applied. */
export interface Rejection {
  readonly status: AckStatus;
  readonly detail: string;
  readonly head: { readonly version: bigint; readonly workload?: string };
  /** True if the host failed, so that neither the push nor the policy is at fault. */
  readonly isFault?: boolean;
  /**
   * True for a delta from another version. That is no sign of trouble: a Hello is out of date once
   * an update of the previous session ends, and the gateway sends a snapshot next.
   */
  readonly hasWrongBase?: boolean;
}

/**
 * Decides when a table is updated, checked and retried, with or without a session.
 *
 * The target's installer is in one of three states:
 * - It is busy from `begin` until `finish`. New pushes wait in `#pushes`, and run in order.
 * - It is current if the latest policy is installed and stored. The timer then only checks for
 *   drift.
 * - It is behind after a failure. A new push still starts at once. Otherwise the timer checks for
 *   drift and then retries the latest policy, with `#isRetrying` set.
 *
 * `#isUpdateDue` asks for an update without a push. Any update that starts fulfils it, and it is
 * dropped if the installer is behind, because the retry does the same work.
 *
 * After a failure the timer fires early, with a backoff that doubles with `#failures`. Only the
 * queue's own checks and retries lengthen it, and no failure postpones a check that is already
 * scheduled. A series of failing pushes therefore cannot keep the retry from running.
 *
 * The timer does not retry pushed bodies that the host has refused. `#refused` notes since when
 * there are any, and the queue asks the gateway for them again after a day, or once nft or the
 * kernel has another version.
 */
export class ApplyQueue {
  /** Number of differences repaired in the live rules since start. */
  driftCount = 0;
  /** True until a gateway has been told that it may resend bodies that this host refused. */
  retriesRefused = true;
  readonly #link: Link;
  readonly #target: ApplyTarget;
  readonly #traces: PushTraces;
  #pushes: Down[] = [];
  #isUpdateDue = false;
  #isRetrying = false;
  /** Consecutive failures of checks and retries. Other failures raise it to at most 1. */
  #failures: number;
  /** Monotonic time of the check that a failure has scheduled. */
  #earlyCheckMs = Number.POSITIVE_INFINITY;
  /** When refused bodies were first noticed, and the validator version that refused them. */
  #refused: { readonly sinceMs: number; version?: string | undefined } | undefined;

  constructor(workload: string, link: Link, target: ApplyTarget) {
    this.#link = link;
    this.#target = target;
    this.#traces = new PushTraces(workload);
    this.#failures = target.installer.isBehind ? 1 : 0;
  }

  get isFull(): boolean {
    return this.#pushes.length >= QUEUE_LIMIT;
  }

  /** The pushes behind the update in progress. */
  get waiting(): readonly Down[] {
    return this.#pushes;
  }

  get nextCheckDelayMs(): number {
    if (this.#failures === 0) return DRIFT_MS;
    return backoffMs(this.#failures - 1, RETRY_MS, DRIFT_MS);
  }

  push(down: Down, trace: string | undefined): void {
    this.#traces.startSpan(down, trace, this.#link.moment);
    this.#pushes.push(down);
    this.#next();
  }

  /** Requests an update even if no push arrives. After a failure, the retry is that update. */
  requestUpdate(): void {
    this.#isUpdateDue = true;
    this.#next();
  }

  /** Discards queued pushes. An update in progress continues. */
  clear(): void {
    this.#pushes = [];
  }

  /** Answers a push. Logs one line per cause, because many guests can share a body. */
  acknowledge(
    down: Down,
    rejections: readonly Rejection[],
    encode: (session: bigint) => Uint8Array,
  ): void {
    const link = this.#link;
    const { status = AckStatus.APPLIED, detail = "" } = rejections[0] ?? {};
    const span = this.#traces.endSpan(down, status, detail, link.moment);
    if (span !== undefined) link.emit(span);
    link.emit({ kind: "count", name: "agent_acks_total", labels: { status: ackLabel(status) } });
    const byCause = new Map(rejections.map((each) => [each.detail, each]));
    for (const rejection of byCause.values()) if (!rejection.isFault) this.#logRejection(rejection);
    // An update may outlive its session. The next session then learns the result by itself.
    if (link.session === down.session) link.send(encode, span?.trace);
  }

  /** Handles the end of an update, and starts the next one. */
  finish(fault: HostFault | undefined): void {
    const link = this.#link;
    const { installer, names } = this.#target;
    const wasRetry = this.#isRetrying;
    const hasRecovered = wasRetry && !installer.isBehind;
    this.#isRetrying = false;
    if (installer.isBehind) this.#backOff(fault, wasRetry);
    else this.#failures = 0;
    this.#next();
    if (!hasRecovered) return;
    link.log("info", `${names.policy} installed and stored on retry`, {});
    // A retry has no push to acknowledge, so report the new state in a Hello.
    if (link.phase.kind === "open") link.dialLater();
  }

  /** Handles the check timer, or a change that another process made to the table. */
  onTimer(): void {
    const target = this.#target;
    const isChecking = target.check();
    // An external change may have triggered this check, and the running update may not undo it.
    const isPostponed = !isChecking && target.installer.isBusy;
    this.#earlyCheckMs = Number.POSITIVE_INFINITY;
    this.#link.setTimer(target.names.timer, isPostponed ? RETRY_MS : DRIFT_MS);
    if (!isChecking) this.#retry();
    const sinceMs = this.#link.moment.monotonicMs;
    this.#refused = target.hasRefused ? (this.#refused ?? { sinceMs }) : undefined;
    if (this.#refused !== undefined) target.readValidatorVersion();
    this.retryRefused();
  }

  /** Handles the end of a drift check. `error` is set if the rules could not be read or repaired. */
  onChecked({ repaired, detail }: DriftReport, error?: string): void {
    const link = this.#link;
    if (repaired > 0) {
      this.driftCount += repaired;
      link.emit({ kind: "count", name: "agent_drift_repairs_total", by: repaired });
      link.log("warn", `${this.#target.names.rules} repaired`, { repaired, detail });
    }
    if (error !== undefined) this.#backOff({ part: "kernel", detail: error }, true);
    else if (this.#target.installer.isBehind) this.#retry();
    else this.#failures = 0;
    if (repaired > 0 || error !== undefined) link.scheduleEarlyHeartbeat();
  }

  /** Handles a failed change that this queue did not start. The next check repeats it. */
  onFault(fault: HostFault): void {
    this.#backOff(fault, false);
  }

  /** Asks for refused bodies again after a day, or once the validator has another version. */
  retryRefused(version?: string): void {
    const refused = this.#refused;
    if (refused === undefined) return;
    refused.version ??= version;
    const isDue = this.#link.moment.monotonicMs - refused.sinceMs >= REFUSED_RETRY_INTERVAL_MS;
    if (!isDue && (version === undefined || version === refused.version)) return;
    this.#refused = undefined;
    this.retriesRefused = true;
    this.#target.clearRefused();
    this.#link.dialLater();
  }

  #next(): void {
    const { installer } = this.#target;
    this.#isUpdateDue &&= installer.isBusy || !installer.isBehind;
    while (!installer.isBusy && (this.#pushes.length > 0 || this.#isUpdateDue)) {
      this.#isUpdateDue = false;
      this.#target.begin(this.#pushes.shift());
    }
  }

  #retry(): void {
    const { installer } = this.#target;
    if (!installer.isBehind || installer.isBusy) return;
    this.#target.begin(undefined);
    this.#isRetrying = installer.isBusy;
  }

  /** Never postpones an early check: a series of failing pushes would keep the retry from running. */
  #backOff(fault: HostFault | undefined, isOwnAttempt: boolean): void {
    const link = this.#link;
    const { policy, timer } = this.#target.names;
    if (fault !== undefined) {
      const { part, detail } = fault;
      const state = part === "disk" ? "saved to disk" : "active on this host";
      link.emit({ kind: "count", name: "agent_host_faults_total", labels: { part } });
      link.log("warn", `${policy} is not ${state} yet`, { detail });
    }
    if (isOwnAttempt || this.#failures === 0) this.#failures += 1;
    const atMs = link.moment.monotonicMs + this.nextCheckDelayMs;
    if (atMs >= this.#earlyCheckMs) return;
    this.#earlyCheckMs = atMs;
    link.setTimer(timer, this.nextCheckDelayMs);
  }

  #logRejection({ status, detail, hasWrongBase, head: { workload, version } }: Rejection): void {
    const what =
      status === AckStatus.REFUSED
        ? "refused"
        : "update does not fit the agent's current state; not applied";
    const fields = { ...(workload && { guest: workload }), version: String(version), detail };
    this.#link.log(hasWrongBase ? "info" : "warn", `${this.#target.names.policy} ${what}`, fields);
  }
}
