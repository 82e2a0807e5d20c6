import type { Down } from "@ringwall/wire";
import type { PendingRollback } from "../store/policy-store.ts";
import { type AgentEffect, type ApplyEffect, TIMERS } from "./contract.ts";
import type { HostInstaller } from "./host-installer.ts";

/** A message handled this soon after an install may have arrived before the new rules did. */
const SETTLE_MS = 2000;
/** Time that a restarted agent gets to reach a gateway, even if the deadline has passed. */
const RESTART_GRACE_MS = 10_000;
/** Wait before a rollback that failed, or found an apply under way, is tried again. */
const RETRY_MS = 2000;
/** The longest confirmation time of a commit: 7 days. */
const MAX_CONFIRM_MS = 7 * 24 * 3600 * 1000;

const NO_EFFECTS: readonly AgentEffect[] = [];

/**
 * Returns the host to its previous policy if a policy pushed with a deadline cuts it off from the
 * gateways. Only a push with a deadline arms the guard, and hearing from a gateway under the new
 * rules disarms it. The gateway's answer can be lost, and its next pulse may be due after the deadline,
 * so the guard dials once half of the time has passed. All times are monotonic.
 */
export class RollbackGuard {
  readonly #workload: string;
  readonly #installer: HostInstaller;
  readonly #dial: () => void;
  #pending: PendingRollback | undefined;
  /** Undefined until the first `check` after a restart. */
  #deadlineMs: number | undefined;
  #installedMs = Number.NEGATIVE_INFINITY;
  #dialAtMs = Number.POSITIVE_INFINITY;
  #isApplying = false;

  /** `stored` is the rollback that was pending when the last process ended. */
  constructor(
    workload: string,
    installer: HostInstaller,
    stored: PendingRollback | undefined,
    dial: () => void,
  ) {
    this.#workload = workload;
    this.#installer = installer;
    this.#dial = dial;
    this.#pending = stored;
  }

  /** True while the apply under way is the rollback. */
  get isApplying(): boolean {
    return this.#isApplying;
  }

  /** Returns the effects to perform before a pushed policy is applied. */
  beforePush({ record, rollback }: ApplyEffect, nowMs: number): readonly AgentEffect[] {
    if (rollback === undefined) return this.#disarm(false);
    const afterMs = Math.min(rollback.afterMs, MAX_CONFIRM_MS);
    // After several pushes in a row, only the policy before the first is known to work.
    const to = this.#pending?.to ?? rollback.to;
    this.#pending = { to, from: { epoch: record.epoch, version: record.policy.version }, afterMs };
    this.#deadlineMs = nowMs + afterMs;
    return [{ kind: "save-rollback", rollback: this.#pending }, timer(afterMs)];
  }

  /** Handles the end of any apply. */
  onApplied(nowMs: number): readonly AgentEffect[] {
    this.#isApplying = false;
    this.#installedMs = nowMs;
    if (this.#isOnPrevious) return this.#disarm(true);
    const leftMs = this.#pending === undefined ? 0 : (this.#deadlineMs ?? nowMs) - nowMs;
    if (leftMs <= SETTLE_MS) return NO_EFFECTS;
    const delayMs = Math.ceil(Math.max(SETTLE_MS, leftMs / 2));
    this.#dialAtMs = nowMs + delayMs;
    return [timer(delayMs)];
  }

  /** Handles a message of the agent's own session. */
  onGatewayMessage({ body }: Down, nowMs: number): readonly AgentEffect[] {
    if (this.#pending === undefined) return NO_EFFECTS;
    const { inForce, isBusy } = this.#installer;
    if (isBusy || inForce === undefined || inForce.digest === this.#pending.to.digest) {
      return NO_EFFECTS;
    }
    const answersAck = body.case === "pulse" && body.value.ackedVersion === inForce.policy.version;
    return answersAck || nowMs - this.#installedMs >= SETTLE_MS ? this.#disarm(false) : NO_EFFECTS;
  }

  /** Handles the rollback timer. The first call after a restart resumes the countdown. */
  check(nowMs: number): readonly AgentEffect[] {
    if (this.#pending === undefined) return NO_EFFECTS;
    if (this.#installer.isBusy) return [timer(RETRY_MS)];
    if (this.#isOnPrevious) return this.#disarm(true);
    const { to, afterMs } = this.#pending;
    // The previous rules are back, and the regular retries will store them.
    const { inForce, latest } = this.#installer;
    if (inForce === to && latest === to) return NO_EFFECTS;
    this.#deadlineMs ??= nowMs + Math.max(afterMs, RESTART_GRACE_MS);
    if (nowMs < this.#deadlineMs) {
      if (nowMs >= this.#dialAtMs) {
        this.#dialAtMs = Number.POSITIVE_INFINITY;
        this.#dial();
      }
      return [timer(Math.ceil(Math.min(this.#dialAtMs, this.#deadlineMs) - nowMs))];
    }
    this.#isApplying = true;
    const message =
      "no contact with a gateway since an unconfirmed policy was installed; rolling back";
    const fields = { workload: this.#workload, toVersion: String(to.policy.version) };
    return [
      { kind: "log", level: "warn", message, fields },
      this.#installer.rollBack(to),
      timer(RETRY_MS),
    ];
  }

  /** True if the previous rules are in force and stored, and no later policy awaits a retry. */
  get #isOnPrevious(): boolean {
    const { record, latest, installed } = this.#installer;
    return installed && latest === record && record?.digest === this.#pending?.to.digest;
  }

  #disarm(wasDone: boolean): readonly AgentEffect[] {
    if (this.#pending === undefined) return NO_EFFECTS;
    this.#pending = undefined;
    this.#dialAtMs = Number.POSITIVE_INFINITY;
    return [
      { kind: "cancel-timer", id: TIMERS.rollback },
      { kind: "clear-rollback", wasDone },
    ];
  }
}

function timer(delayMs: number): AgentEffect {
  return { kind: "timer", id: TIMERS.rollback, delayMs };
}
