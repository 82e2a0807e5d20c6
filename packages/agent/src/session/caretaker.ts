import type { ApplyOutcome } from "../apply.ts";
import { type AgentEffect, DRIFT_MS, REFUSED_AGAIN_MS, RETRY_MS, TIMERS } from "./contract.ts";
import type { Intake } from "./intake.ts";

/**
 * Looks after what a host is to have, with or without a session: compares what is in force now and
 * then, and while something is missing tries again with growing pauses. Tells when bodies that the host
 * refused are to be tried again: once a day, and when something else judges them.
 */
export class Caretaker {
  readonly #workload: string;
  readonly #intake: Intake;
  /** Differences of the live ruleset repaired since start. */
  driftCount = 0;
  /** True while the next look is due sooner than usual. */
  #isSoon = false;
  /** Monotonic time since which refused bodies are remembered, and what judged them. */
  #refused: { readonly sinceMs: number; judge: string | undefined } | undefined;

  constructor(workload: string, intake: Intake) {
    this.#workload = workload;
    this.#intake = intake;
  }

  /** It is time to look. */
  look(nowMs: number): readonly AgentEffect[] {
    this.#isSoon = false;
    const { inForce, applying, refused } = this.#intake;
    // It may have been called for by what somebody did, which an apply need not undo.
    const delayMs = applying ? RETRY_MS : DRIFT_MS;
    const out: AgentEffect[] = [{ kind: "timer", id: TIMERS.drift, delayMs }];
    if (inForce === undefined) {
      out.push(...this.#again());
    } else if (!applying) {
      out.push({ kind: "check-drift", policy: inForce.policy });
    }
    this.#refused =
      refused.length === 0 ? undefined : (this.#refused ?? { sinceMs: nowMs, judge: undefined });
    return this.#refused === undefined ? out : [...out, { kind: "name-judge" }];
  }

  /** What is in force is as it should be now. */
  compared(repaired: number, detail: string): readonly AgentEffect[] {
    if (repaired === 0) return this.#again();
    this.driftCount += repaired;
    return [
      { kind: "count", name: "agent_drift_repairs_total", by: repaired },
      this.#log("warn", "live ruleset repaired", { repaired, detail }),
      ...this.#again(),
    ];
  }

  /** Nobody knows what is in force, or it could not be repaired. */
  failed(detail: string): readonly AgentEffect[] {
    this.#intake.doubt(`FAILED: ${detail}`);
    return this.#soon();
  }

  /** An apply has ended; `isOwn` if no push had asked for it. */
  applied(outcome: ApplyOutcome, isOwn: boolean): readonly AgentEffect[] {
    const { detail, latest } = this.#intake;
    const fields = { version: String(latest?.policy.version ?? 0n), detail };
    switch (outcome.kind) {
      case "applied":
        return isOwn ? [this.#log("info", "policy in force and stored after all", fields)] : [];
      case "refused":
      case "overtaken":
        return this.#soon();
      default: {
        const part = outcome.kind === "unstored" ? "disk" : "kernel";
        const words = part === "disk" ? "policy is not stored yet" : "policy is not in force yet";
        return [
          { kind: "count", name: "agent_host_faults_total", labels: { part } },
          ...(isOwn ? [this.#log("warn", words, fields)] : []),
          ...this.#soon(),
        ];
      }
    }
  }

  /** True if refused bodies are to be tried again; `judge` is what judges rulesets now, if that is known. */
  isDue(nowMs: number, judge?: string): boolean {
    const refused = this.#refused;
    if (refused === undefined) return false;
    const isOther = judge !== undefined && judge !== (refused.judge ?? judge);
    refused.judge ??= judge;
    if (!isOther && nowMs - refused.sinceMs < REFUSED_AGAIN_MS) return false;
    this.#refused = undefined;
    return true;
  }

  #again(): readonly AgentEffect[] {
    const effect = this.#intake.again();
    return effect === undefined ? [] : [effect];
  }

  /** Pushes that fail one after the other must not put off what would restore the stored policy. */
  #soon(): readonly AgentEffect[] {
    if (this.#isSoon) return [];
    this.#isSoon = true;
    return [{ kind: "timer", id: TIMERS.drift, delayMs: this.#intake.pauseMs }];
  }

  #log(
    level: "info" | "warn",
    message: string,
    fields: Readonly<Record<string, string | number>>,
  ): AgentEffect {
    return { kind: "log", level, message, fields: { workload: this.#workload, ...fields } };
  }
}
