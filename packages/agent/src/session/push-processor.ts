import { unmarshal } from "@ringwall/rendered";
import { AckStatus, type BodyDigest, type Down, EnforcementMode } from "@ringwall/wire";
import type { ApplyOutcome } from "../apply.ts";
import type { BootState } from "../boot.ts";
import { digestToHex } from "../digest.ts";
import { type PolicyRecord, rememberRefused } from "../record.ts";
import { installRetryDelayMs } from "./backoff.ts";
import { ChunkAssembler } from "./chunks.ts";
import { type ApplyEffect, DRIFT_MS } from "./contract.ts";
import { type PushBody, validatePush } from "./validate-push.ts";

/** An action that the intake requests: apply a policy, or acknowledge a push. */
export type PushAction =
  | ApplyEffect
  | {
      readonly kind: "ack";
      readonly down: Down;
      readonly status: AckStatus;
      readonly detail: string;
    };

/** Frozen placeholder for the action list between calls. */
const NO_ACTIONS: PushAction[] = [];
Object.freeze(NO_ACTIONS);

/** Maximum number of queued pushes. Must exceed every gateway's in-flight window. */
export const QUEUE_LIMIT = 128;

/**
 * Processes pushes serially: validates each one, requests its installation and acknowledges it.
 * After a host failure, the policy is retried until it is installed and stored. Like the policy,
 * the intake outlives sessions.
 */
export class PushProcessor {
  readonly #chunks = new ChunkAssembler(unmarshal);
  /** The policy on disk, which a restart returns to. */
  #stored: PolicyRecord | undefined;
  /** The latest policy that the previous process left, whether or not it was fully stored. */
  readonly #booted: PolicyRecord | undefined;
  /** The last policy known to have been installed. */
  #inForce: PolicyRecord | undefined;
  /** True if it is unknown whether `#inForce` or `#desired` is installed. */
  #isInstalledUnknown = false;
  /** True if the latest policy is known not to be installed. */
  #isLatestMissing = false;
  /**
   * Mode of an installed policy that a previous process did not store. UNSPECIFIED if there is
   * none.
   */
  #foundMode: EnforcementMode;
  /** False while it is unknown what a previous process left installed. */
  #knowsHost: boolean;
  /** The desired state: the latest accepted policy, to be installed and stored. */
  #desired: PolicyRecord | undefined;
  /** True if `#desired` was ahead of the last push, or conflicted with it (see `isAheadOf`). */
  #isAheadOfLog = false;
  /** Consecutive failures to install or store `#desired`. Failed pushes raise it to at most 1. */
  #failures = 0;
  #refused: readonly BodyDigest[] = [];
  #refusedDetail = "";
  #queue: Down[] = [];
  #applying: { readonly down: Down | undefined; readonly record: PolicyRecord } | undefined;
  #detail = "";
  /** Actions collected during the current call. */
  #out: PushAction[] = NO_ACTIONS;

  constructor({ record, latest = record, outcome, foundMode }: BootState) {
    this.#foundMode = foundMode ?? EnforcementMode.UNSPECIFIED;
    this.#knowsHost = latest === undefined ? foundMode !== undefined : outcome.kind !== "failed";
    this.#stored = record;
    this.#desired = latest;
    this.#booted = latest;
    if (latest !== undefined) this.#recordOutcome(latest, outcome);
  }

  /** The policy on disk. */
  get record(): PolicyRecord | undefined {
    return this.#stored;
  }

  /** True if the policy on disk is the one installed. */
  get installed(): boolean {
    return this.#stored !== undefined && this.inForce === this.#stored;
  }

  /**
   * The policy that the agent reports to gateways, normally the one on disk. If a newer policy
   * could not be stored and is ahead of what gateways push, the agent reports that one instead:
   * only this claim lets the version log continue above it.
   */
  get claimed(): { readonly record: PolicyRecord | undefined; readonly installed: boolean } {
    return this.#isAheadOfLog && this.#desired !== this.#stored
      ? { record: this.#desired, installed: this.inForce === this.#desired }
      : { record: this.#stored, installed: this.installed };
  }

  /** The installed policy, stored or not. Undefined if there is none or it is unknown. */
  get inForce(): PolicyRecord | undefined {
    return this.#isInstalledUnknown ? undefined : this.#inForce;
  }

  /** The latest accepted policy, installed or not. Older pushes are rejected. */
  get latest(): PolicyRecord | undefined {
    return this.#desired;
  }

  /**
   * The host's enforcement mode. An installed policy counts even if it was not stored. An enforced
   * policy that is still being applied counts too, because it may be active by the time a gateway
   * reads the value.
   */
  get mode(): EnforcementMode {
    return this.#applying?.record.policy.mode === EnforcementMode.ENFORCED
      ? EnforcementMode.ENFORCED
      : this.#foundMode || (this.#desired?.policy.mode ?? EnforcementMode.UNSPECIFIED);
  }

  /** True if the installed policy is one that a previous process did not store. */
  get hasUnstoredPolicy(): boolean {
    return this.#foundMode !== EnforcementMode.UNSPECIFIED;
  }

  /**
   * Delay until the next check of the host: `DRIFT_MS`, or an exponential backoff after failures.
   */
  get nextCheckDelayMs(): number {
    return this.#failures === 0 ? DRIFT_MS : installRetryDelayMs(this.#failures - 1);
  }

  /** Digests of the bodies that the host refused, oldest first. */
  get refused(): readonly BodyDigest[] {
    return this.#refused;
  }

  /** The reason for the most recent refusal. */
  get refusedDetail(): string {
    return this.#refused.length === 0 ? "" : this.#refusedDetail;
  }

  /** True while an apply is in progress. */
  get applying(): boolean {
    return this.#applying !== undefined;
  }

  /** True if the push queue is full. */
  get full(): boolean {
    return this.#queue.length >= QUEUE_LIMIT;
  }

  /** The error of the last push. Empty if it succeeded. */
  get detail(): string {
    return this.#detail;
  }

  /** Discards queued pushes and chunks. An apply in progress continues. */
  clearQueue(): void {
    this.#queue = [];
    this.#chunks.clear();
  }

  /** Enqueues a push: a snapshot, a delta or a chunk. */
  push(down: Down): readonly PushAction[] {
    return this.#collect(() => {
      this.#queue.push(down);
      this.#next();
    });
  }

  /**
   * Retries the latest policy if it is not installed or not stored, and no apply is in progress.
   *
   * If the latest policy is known not to be installed and the previous one may be missing too, the
   * previous one is restored first: the host has accepted it before, and a host without rules is
   * open to all traffic. The gateway then pushes the latest policy again.
   */
  retry(): ApplyEffect | undefined {
    const isBare = this.#isLatestMissing && this.inForce === undefined && !this.hasUnstoredPolicy;
    const former = isBare ? (this.#inForce ?? this.#stored) : undefined;
    const record = former ?? this.#desired;
    return this.#failures > 0 && this.#applying === undefined && record !== undefined
      ? this.#apply(record, undefined)
      : undefined;
  }

  /** Returns to an earlier policy, replacing whatever is installed. No apply may be in progress. */
  rollBack(record: PolicyRecord): ApplyEffect {
    this.clearQueue();
    return { ...this.#apply(record, undefined), keepsEnforcedTable: false };
  }

  /** Handles the outcome of the apply in progress. */
  onApplied(outcome: ApplyOutcome): readonly PushAction[] {
    return this.#collect(() => {
      const applying = this.#applying;
      if (applying !== undefined) {
        const before = this.#failures;
        this.#applying = undefined;
        this.#recordOutcome(applying.record, outcome);
        if (applying.down !== undefined) {
          this.#failures = Math.min(this.#failures, Math.max(before, 1));
          this.#ack(applying.down, ACK_OF[outcome.kind], this.#detail);
        }
        this.#next();
      }
    });
  }

  /**
   * Marks the installed policy as unknown, after the live ruleset could not be read or repaired.
   */
  markUnknown(detail: string): void {
    this.#isInstalledUnknown = true;
    this.#failures += 1;
    this.#detail = detail;
  }

  /** Clears the refused list, so that those bodies can be retried. */
  clearRefused(): void {
    this.#refused = [];
  }

  /** Runs `work` and returns the actions it emitted, without retaining them in memory. */
  #collect(work: () => void): readonly PushAction[] {
    const out: PushAction[] = [];
    this.#out = out;
    work();
    this.#out = NO_ACTIONS;
    return out;
  }

  #next(): void {
    while (this.#applying === undefined) {
      const down = this.#queue.shift();
      if (down === undefined) return;
      const body = this.#bodyOf(down);
      if (body !== undefined) this.#processPush(down, body);
    }
  }

  #bodyOf(down: Down): PushBody | undefined {
    switch (down.body.case) {
      case "snapshot":
        return { kind: "snapshot", policy: down.body.value };
      case "delta":
        return { kind: "delta", delta: down.body.value };
      case "chunk": {
        const result = this.#chunks.add(down.body.value);
        if (result.kind === "bad") this.#ack(down, AckStatus.OUT_OF_STEP, result.detail);
        return result.kind === "whole" ? { kind: "snapshot", policy: result.value } : undefined;
      }
      default:
        this.#ack(down, AckStatus.OUT_OF_STEP, "push has a type that this agent does not support");
        return undefined;
    }
  }

  #processPush(down: Down, body: PushBody): void {
    const verdict = validatePush(this.#stored, down, body, this.#desired);
    this.#isAheadOfLog = this.#desired !== undefined && isAheadOf(this.#desired, down);
    if (verdict.kind === "out-of-step") {
      this.#ack(down, AckStatus.OUT_OF_STEP, verdict.detail);
      return;
    }
    const apply = this.#apply(verdict.record, down);
    const afterMs = Number(down.rollbackAfterMs);
    // An unstored policy from a previous process is not available here, so it can't be a rollback
    // target.
    const to =
      afterMs === 0 || this.hasUnstoredPolicy ? undefined : (this.#inForce ?? this.#stored);
    this.#out.push(to === undefined ? apply : { ...apply, rollback: { to, afterMs } });
  }

  #apply(record: PolicyRecord, down: Down | undefined): ApplyEffect {
    const { inForce } = this;
    this.#applying = { down, record };
    const installed = inForce?.digest === record.digest;
    const order = { kind: "apply", record, previous: inForce?.policy, installed } as const;
    // Until this process installs a policy, rules left by the previous one may be newer.
    const isFormer =
      this.#inForce === undefined && (record === this.#stored || record === this.#booted);
    // The host may be enforcing without any gateway knowing it. Don't relax the host before one
    // does.
    const mayOpen = !this.#knowsHost && record.policy.mode !== EnforcementMode.ENFORCED;
    return isFormer || mayOpen ? { ...order, keepsEnforcedTable: true } : order;
  }

  #recordOutcome(record: PolicyRecord, outcome: ApplyOutcome): void {
    this.#detail = describeOutcome(outcome);
    switch (outcome.kind) {
      case "applied":
        this.#stored = record;
        this.#markInstalled(record);
        this.#failures = 0;
        return;
      case "unstored":
        this.#markInstalled(record);
        this.#failures += 1;
        return;
      case "overtaken":
        this.#foundMode = outcome.mode;
        this.#knowsHost = true;
        this.#failures += 1;
        return;
      case "refused":
        this.#refused = rememberRefused(this.#refused, record.digest);
        this.#refusedDetail = outcome.detail;
        if (record.digest === this.#desired?.digest) {
          // Fall back to the previous policy. A stored policy is retried indefinitely.
          this.#desired = this.#inForce ?? this.#stored;
          this.#failures += 1;
        }
        return;
      case "failed":
        this.#desired = record;
        this.#isInstalledUnknown = outcome.mayBeInForce;
        this.#isLatestMissing = !outcome.mayBeInForce;
        this.#failures += 1;
        return;
      default:
        outcome satisfies never;
    }
  }

  #markInstalled(record: PolicyRecord): void {
    this.#desired = record;
    this.#inForce = record;
    this.#foundMode = EnforcementMode.UNSPECIFIED;
    this.#knowsHost = true;
    this.#isInstalledUnknown = false;
    this.#isLatestMissing = false;
    this.#refused = this.#refused.filter((digest) => digest !== record.digest);
  }

  #ack(down: Down, status: AckStatus, detail: string): void {
    this.#detail = detail;
    this.#out.push({ kind: "ack", down, status, detail });
  }
}

/**
 * True if a policy is ahead of a push in the version log, or has the same version with a different
 * body.
 */
function isAheadOf({ epoch, policy: { version }, digest }: PolicyRecord, down: Down): boolean {
  return epoch === down.epoch
    ? version > down.headVersion ||
        (version === down.headVersion && digest !== digestToHex(down.digest))
    : epoch > down.epoch;
}

/**
 * Maps an outcome to its acknowledgement. A host failure is not the body's fault, so it maps to
 * OUT_OF_STEP and the gateway resends the body.
 */
const ACK_OF = {
  applied: AckStatus.APPLIED,
  refused: AckStatus.REFUSED,
  unstored: AckStatus.OUT_OF_STEP,
  overtaken: AckStatus.OUT_OF_STEP,
  failed: AckStatus.OUT_OF_STEP,
} as const;

function describeOutcome(outcome: ApplyOutcome): string {
  switch (outcome.kind) {
    case "applied":
      return "";
    case "refused":
    case "overtaken":
      return outcome.detail;
    case "unstored":
      return `FAILED: in force, but not stored: ${outcome.detail}`;
    case "failed":
      return `FAILED: ${outcome.detail}`;
  }
}
