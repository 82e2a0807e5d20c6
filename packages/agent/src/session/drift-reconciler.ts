import type { ApplyOutcome } from "../apply.ts";
import {
  type AgentEffect,
  DRIFT_MS,
  REFUSED_RETRY_INTERVAL_MS,
  RETRY_MS,
  TIMERS,
} from "./contract.ts";
import type { PushProcessor } from "./push-processor.ts";

/**
 * Reconciles the host with the desired policy, with or without a session. It checks for drift
 * periodically, and retries with exponential backoff while the policy is not installed or not
 * stored. It also decides when to retry refused bodies: once a day, and when the nft or kernel
 * version changes.
 */
export class DriftReconciler {
  readonly #workload: string;
  readonly #pushes: PushProcessor;
  /** Number of differences repaired in the live ruleset since start. */
  driftCount = 0;
  /** True while an early check is scheduled. */
  #isEarlyCheckScheduled = false;
  /**
   * Set while there are refused bodies: the monotonic time when they were first noticed, and the
   * validator (see `EnforcementBackend.judge`) that refused them.
   */
  #refused: { readonly sinceMs: number; validatorVersion: string | undefined } | undefined;

  constructor(workload: string, intake: PushProcessor) {
    this.#workload = workload;
    this.#pushes = intake;
  }

  /** Handles the drift timer: starts a check or a retry, and schedules the next one. */
  onTimer(nowMs: number): readonly AgentEffect[] {
    this.#isEarlyCheckScheduled = false;
    const { inForce, applying, refused } = this.#pushes;
    // During an apply, check again soon: an external change may have triggered this check, and the
    // apply may not undo it.
    const delayMs = applying ? RETRY_MS : DRIFT_MS;
    const out: AgentEffect[] = [{ kind: "timer", id: TIMERS.drift, delayMs }];
    if (inForce === undefined) {
      out.push(...this.#retry());
    } else if (!applying) {
      out.push({ kind: "check-drift", policy: inForce.policy });
    }
    this.#refused =
      refused.length === 0
        ? undefined
        : (this.#refused ?? { sinceMs: nowMs, validatorVersion: undefined });
    return this.#refused === undefined ? out : [...out, { kind: "read-validator-version" }];
  }

  /**
   * Handles a successful drift check, after which the live ruleset matches the installed policy.
   */
  onChecked(repaired: number, detail: string): readonly AgentEffect[] {
    if (repaired === 0) return this.#retry();
    this.driftCount += repaired;
    return [
      { kind: "count", name: "agent_drift_repairs_total", by: repaired },
      this.#log("warn", "live ruleset repaired", { repaired, detail }),
      ...this.#retry(),
    ];
  }

  /** Handles a drift check that could not read or repair the live ruleset. */
  onCheckFailed(detail: string): readonly AgentEffect[] {
    this.#pushes.markUnknown(`FAILED: ${detail}`);
    return this.#scheduleEarlyCheck();
  }

  /** Handles the end of an apply. `isOwn` is true for the agent's own retry, false for a push. */
  onApplied(outcome: ApplyOutcome, isOwn: boolean): readonly AgentEffect[] {
    const { detail, latest } = this.#pushes;
    const fields = { version: String(latest?.policy.version ?? 0n), detail };
    switch (outcome.kind) {
      case "applied":
        return isOwn ? [this.#log("info", "policy installed and stored on retry", fields)] : [];
      case "refused":
      case "overtaken":
        return this.#scheduleEarlyCheck();
      default: {
        const part = outcome.kind === "unstored" ? "disk" : "kernel";
        const description =
          part === "disk"
            ? "policy is not saved to disk yet"
            : "policy is not active on this host yet";
        return [
          { kind: "count", name: "agent_host_faults_total", labels: { part } },
          ...(isOwn ? [this.#log("warn", description, fields)] : []),
          ...this.#scheduleEarlyCheck(),
        ];
      }
    }
  }

  /**
   * True if refused bodies should be retried now. `judge` identifies the current validator, if
   * known.
   */
  shouldRetryRefused(nowMs: number, validatorVersion?: string): boolean {
    const refused = this.#refused;
    if (refused === undefined) return false;
    const isOther =
      validatorVersion !== undefined &&
      validatorVersion !== (refused.validatorVersion ?? validatorVersion);
    refused.validatorVersion ??= validatorVersion;
    if (!isOther && nowMs - refused.sinceMs < REFUSED_RETRY_INTERVAL_MS) return false;
    this.#refused = undefined;
    return true;
  }

  #retry(): readonly AgentEffect[] {
    const effect = this.#pushes.retry();
    return effect === undefined ? [] : [effect];
  }

  /**
   * Schedules an early check unless one is pending. Resetting the timer would let a series of
   * failing pushes keep postponing the restoration of the stored policy.
   */
  #scheduleEarlyCheck(): readonly AgentEffect[] {
    if (this.#isEarlyCheckScheduled) return [];
    this.#isEarlyCheckScheduled = true;
    return [{ kind: "timer", id: TIMERS.drift, delayMs: this.#pushes.nextCheckDelayMs }];
  }

  #log(
    level: "info" | "warn",
    message: string,
    fields: Readonly<Record<string, string | number>>,
  ): AgentEffect {
    return { kind: "log", level, message, fields: { workload: this.#workload, ...fields } };
  }
}
