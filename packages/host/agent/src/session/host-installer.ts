import { unmarshal } from "@ringwall/rendered";
import { isBelow } from "@ringwall/streams";
import { type BodyDigest, type Down, EnforcementMode, type Inputs } from "@ringwall/wire";
import type { ApplyOutcome } from "../apply.ts";
import type { BootState } from "../boot.ts";
import { digestToHex } from "../digest.ts";
import { describeFault, type HostFault } from "../host-fault.ts";
import { type PolicyRecord, rememberRefused } from "../record.ts";
import { ChunkAssembler } from "./chunks.ts";
import type { ApplyEffect } from "./contract.ts";
import { type PushBody, validatePush } from "./validate-push.ts";

/** The next step for a push: apply a policy, or reject the push. Undefined while chunks are due. */
type PushAction = ApplyEffect | { readonly kind: "out-of-step" } | undefined;

/**
 * Takes the host's own policy through one update at a time. It outlives sessions.
 *
 * It tracks three policies, which are the same on a healthy host: `#desired` should be installed,
 * `#inForce` is installed, and `#stored` is on disk. A push, a retry or a rollback puts a policy in
 * `#applying`, and the outcome of the apply moves it on:
 * - After `applied`, all three are that policy. Only this outcome ends `isBehind`.
 * - After `unstored`, the policy is desired and in force, but it is not on disk.
 * - After `failed`, the policy is desired. It is either known to be missing (`#isLatestMissing`),
 *   or it may be in force (`#isInstalledUnknown`).
 * - After `refused`, its digest joins `#refused`. If it was the desired policy, the one in force or
 *   on disk takes its place.
 * - After `overtaken`, the host keeps rules that a previous process installed but did not store.
 *   Only their mode is known (`#foundMode`).
 *
 * A delta applies to the stored policy, and no push may be older than the desired one. Rules that a
 * previous process left may be newer than anything on disk. An apply therefore asks to keep an
 * enforced table if it only restores the policy from before the restart, or if it would weaken a
 * host whose rules are not known yet (`#knowsHost`).
 */
export class HostInstaller {
  readonly #chunks = new ChunkAssembler(unmarshal);
  /** The policy on disk, which a restart returns to. */
  #stored: PolicyRecord | undefined;
  /** The latest policy that the previous process left, whether or not it was fully stored. */
  readonly #booted: PolicyRecord | undefined;
  /** The last policy known to have been installed. */
  #inForce: PolicyRecord | undefined;
  /** True if it is unknown whether `#inForce` or `#desired` is installed. */
  #isInstalledUnknown = false;
  /** True from a failed drift check until an install succeeds. A failed install does not end it. */
  #mayBeAltered = false;
  /** True if the latest policy is known not to be installed. */
  #isLatestMissing = false;
  /**
   * Mode of an installed policy that a previous process did not store. UNSPECIFIED if there is
   * none.
   */
  #foundMode: EnforcementMode;
  /** The inputs of the last policy that a previous process began to install. */
  readonly #notedInputs: Inputs | undefined;
  /** False while it is unknown what a previous process left installed. */
  #knowsHost: boolean;
  /** The desired state: the latest accepted policy, to be installed and stored. */
  #desired: PolicyRecord | undefined;
  /** True if `#desired` was ahead of the last push, or conflicted with it (see `isAheadOf`). */
  #isAheadOfLog = false;
  #isBehind = false;
  #refused: readonly BodyDigest[] = [];
  #refusedDetail = "";
  #applying: PolicyRecord | undefined;
  #detail = "";

  constructor({ record, latest = record, outcome, foundMode, notedInputs }: BootState) {
    this.#notedInputs = notedInputs;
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
    return this.#isInstalledUnknown || this.#mayBeAltered ? undefined : this.#inForce;
  }

  /** The latest accepted policy, installed or not. Older pushes are rejected. */
  get latest(): PolicyRecord | undefined {
    return this.#desired;
  }

  /** The inputs of the latest policy, which may be one that a previous process did not store. */
  get inputs(): Inputs | undefined {
    const own = this.#desired?.inputs;
    const mayBeInForce = this.hasUnstoredPolicy || !this.#knowsHost;
    return mayBeInForce && !isBelow(this.#notedInputs, own) ? this.#notedInputs : own;
  }

  /** The latest accepted policy, unless a newer one was refused, or installed and then lost. */
  get current(): PolicyRecord | undefined {
    const isRefusing = this.#refused.length > 0 && this.#detail !== "";
    return this.hasUnstoredPolicy || isRefusing ? undefined : this.#desired;
  }

  /**
   * The host's enforcement mode. An installed policy counts even if it was not stored. An enforced
   * policy that is still being applied counts too, because it may be active by the time a gateway
   * reads the value.
   */
  get mode(): EnforcementMode {
    return this.#applying?.policy.mode === EnforcementMode.ENFORCED
      ? EnforcementMode.ENFORCED
      : this.#foundMode || (this.#desired?.policy.mode ?? EnforcementMode.UNSPECIFIED);
  }

  /** True if the installed policy is one that a previous process did not store. */
  get hasUnstoredPolicy(): boolean {
    return this.#foundMode !== EnforcementMode.UNSPECIFIED;
  }

  /** True from a failure until the latest policy is installed and stored. */
  get isBehind(): boolean {
    return this.#isBehind;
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
  get isBusy(): boolean {
    return this.#applying !== undefined;
  }

  /** The error of the last push. Empty if it succeeded. */
  get detail(): string {
    return this.#detail;
  }

  clearChunks(): void {
    this.#chunks.clear();
  }

  /** Validates a push: a snapshot, a delta or a chunk. No apply may be in progress. */
  push(down: Down): PushAction {
    switch (down.body.case) {
      case "snapshot":
        return this.#processPush(down, { kind: "snapshot", policy: down.body.value });
      case "delta":
        return this.#processPush(down, { kind: "delta", delta: down.body.value });
      case "chunk": {
        const result = this.#chunks.add(down.body.value);
        if (result.kind === "bad") return this.#reject(result.detail);
        if (result.kind !== "whole") return undefined;
        return this.#processPush(down, { kind: "snapshot", policy: result.value });
      }
      default:
        return this.#reject("push has a type that this agent does not support");
    }
  }

  /**
   * Applies the latest policy again. No apply may be in progress.
   *
   * If the latest policy is known not to be installed and the previous one may be missing too, the
   * previous one is restored first: the host has accepted it before, and a host without rules is
   * open to all traffic. The gateway then pushes the latest policy again.
   */
  retry(): ApplyEffect | undefined {
    const isBare = this.#isLatestMissing && this.inForce === undefined && !this.hasUnstoredPolicy;
    const former = isBare ? (this.#inForce ?? this.#stored) : undefined;
    const record = former ?? this.#desired;
    return record && this.#apply(record);
  }

  /** Returns to an earlier policy, replacing whatever is installed. No apply may be in progress. */
  rollBack(record: PolicyRecord): ApplyEffect {
    this.clearChunks();
    return { ...this.#apply(record), keepsEnforcedTable: false };
  }

  /** Handles the outcome of the apply in progress. */
  onApplied(outcome: ApplyOutcome): void {
    if (this.#applying !== undefined) this.#recordOutcome(this.#applying, outcome);
    this.#applying = undefined;
  }

  /**
   * Marks the installed policy as unknown, after the live ruleset could not be read or repaired.
   */
  markUnknown(detail: string): void {
    this.#mayBeAltered = true;
    this.#isBehind = true;
    this.#detail = describeFault({ part: "kernel", detail });
  }

  /** Clears the refused list, so that those bodies can be retried. */
  clearRefused(): void {
    this.#refused = [];
  }

  #processPush(down: Down, body: PushBody): PushAction {
    const verdict = validatePush(this.#stored, down, body, this.#desired);
    this.#isAheadOfLog = this.#desired !== undefined && isAheadOf(this.#desired, down);
    if (verdict.kind === "out-of-step") return this.#reject(verdict.detail);
    const apply = this.#apply(verdict.record);
    const afterMs = Number(down.rollbackAfterMs);
    // An unstored policy from a previous process is not available here, so it can't be a rollback
    // target.
    const to =
      afterMs === 0 || this.hasUnstoredPolicy ? undefined : (this.#inForce ?? this.#stored);
    return to === undefined ? apply : { ...apply, rollback: { to, afterMs } };
  }

  #apply(record: PolicyRecord): ApplyEffect {
    const { inForce } = this;
    this.#applying = record;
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
    const fault = faultOf(outcome);
    if (fault !== undefined) this.#detail = describeFault(fault);
    else this.#detail = outcome.kind === "applied" ? "" : outcome.detail;
    switch (outcome.kind) {
      case "applied":
        this.#stored = record;
        this.#markInstalled(record);
        this.#isBehind = false;
        return;
      case "unstored":
        this.#markInstalled(record);
        this.#isBehind = true;
        return;
      case "overtaken":
        this.#foundMode = outcome.mode;
        this.#knowsHost = true;
        this.#isBehind = true;
        return;
      case "refused":
        this.#refused = rememberRefused(this.#refused, record.digest);
        this.#refusedDetail = outcome.detail;
        if (record.digest === this.#desired?.digest) {
          // Fall back to the previous policy. A stored policy is retried indefinitely.
          this.#desired = this.#inForce ?? this.#stored;
          this.#isBehind = true;
        }
        return;
      case "failed":
        this.#desired = record;
        this.#isInstalledUnknown = outcome.mayBeInForce;
        this.#isLatestMissing = !outcome.mayBeInForce;
        this.#isBehind = true;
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
    this.#mayBeAltered = false;
    this.#isLatestMissing = false;
    this.#refused = this.#refused.filter((digest) => digest !== record.digest);
  }

  #reject(detail: string): PushAction {
    this.#detail = detail;
    return { kind: "out-of-step" };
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

/** Returns the host's failure, if an apply ended in one. */
export function faultOf(outcome: ApplyOutcome): HostFault | undefined {
  if (outcome.kind === "unstored") return { part: "disk", detail: outcome.detail };
  return outcome.kind === "failed" ? { part: "kernel", detail: outcome.detail } : undefined;
}
