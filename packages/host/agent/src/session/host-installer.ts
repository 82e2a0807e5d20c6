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
import {
  type HostRules,
  lastInstalled,
  mayBeBare,
  rulesAfterApply,
  rulesAfterFailedCheck,
  rulesAtBoot,
} from "./host-rules.ts";
import { type PushBody, validatePush } from "./validate-push.ts";

/** The next step for a push: apply a policy, or reject the push. Undefined while chunks are due. */
type PushAction = ApplyEffect | { readonly kind: "out-of-step" } | undefined;

/**
 * Takes the host's own policy through one update at a time. It outlives sessions.
 *
 * It tracks three policies, which are the same on a healthy host: `#desired` should be installed, `#rules`
 * says what is installed, and `#stored` is on disk. A delta applies to the stored policy, and no push may
 * be older than the desired one.
 */
export class HostInstaller {
  readonly #chunks = new ChunkAssembler(unmarshal);
  /** The policy on disk, which a restart returns to. */
  #stored: PolicyRecord | undefined;
  /** The latest policy that the previous process left, whether or not it was fully stored. */
  readonly #booted: PolicyRecord | undefined;
  #rules: HostRules;
  /** True if the latest policy is known not to be installed. */
  #isLatestMissing = false;
  /** The inputs of the last policy that a previous process began to install. */
  readonly #notedInputs: Inputs | undefined;
  /** The desired state: the latest accepted policy, to be installed and stored. */
  #desired: PolicyRecord | undefined;
  /** True if `#desired` was ahead of the last push, or conflicted with it (see `isAheadOf`). */
  #isAheadOfLog = false;
  #isBehind = false;
  #refused: readonly BodyDigest[] = [];
  #refusedDetail = "";
  #applying: PolicyRecord | undefined;
  #detail = "";

  constructor(boot: BootState) {
    const { record, latest = record, outcome } = boot;
    this.#notedInputs = boot.notedInputs;
    this.#rules = rulesAtBoot(boot);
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
    return this.#rules.kind === "installed" ? this.#rules.record : undefined;
  }

  /** The latest accepted policy, installed or not. Older pushes are rejected. */
  get latest(): PolicyRecord | undefined {
    return this.#desired;
  }

  /** The inputs of the latest policy, which may be one that a previous process did not store. */
  get inputs(): Inputs | undefined {
    const own = this.#desired?.inputs;
    const mayBeInForce = this.hasUnstoredPolicy || this.#rules.kind === "unread";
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
    if (this.#applying?.policy.mode === EnforcementMode.ENFORCED) return EnforcementMode.ENFORCED;
    if (this.#rules.kind === "inherited") return this.#rules.mode;
    return this.#desired?.policy.mode ?? EnforcementMode.UNSPECIFIED;
  }

  /** True if the installed policy is one that a previous process did not store. */
  get hasUnstoredPolicy(): boolean {
    return this.#rules.kind === "inherited";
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
    const former = this.#isLatestMissing && mayBeBare(this.#rules) ? this.#lastGood : undefined;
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
    this.#rules = rulesAfterFailedCheck(this.#rules);
    this.#isBehind = true;
    this.#detail = describeFault({ part: "kernel", detail });
  }

  /** Clears the refused list, so that those bodies can be retried. */
  clearRefused(): void {
    this.#refused = [];
  }

  /** The last policy that the host has accepted. */
  get #lastGood(): PolicyRecord | undefined {
    return lastInstalled(this.#rules) ?? this.#stored;
  }

  #processPush(down: Down, body: PushBody): PushAction {
    const verdict = validatePush(this.#stored, down, body, this.#desired);
    this.#isAheadOfLog = this.#desired !== undefined && isAheadOf(this.#desired, down);
    if (verdict.kind === "out-of-step") return this.#reject(verdict.detail);
    const apply = this.#apply(verdict.record);
    const afterMs = Number(down.rollbackAfterMs);
    // An unstored policy from a previous process is not available here, so it can't be a rollback
    // target.
    const to = afterMs === 0 || this.hasUnstoredPolicy ? undefined : this.#lastGood;
    return to === undefined ? apply : { ...apply, rollback: { to, afterMs } };
  }

  #apply(record: PolicyRecord): ApplyEffect {
    const { inForce } = this;
    this.#applying = record;
    const installed = inForce?.digest === record.digest;
    const order = { kind: "apply", record, previous: inForce?.policy, installed } as const;
    // Until this process installs a policy, rules left by the previous one may be newer.
    const isFormer =
      lastInstalled(this.#rules) === undefined &&
      (record === this.#stored || record === this.#booted);
    // The host may be enforcing without any gateway knowing it. Don't relax the host before one
    // does.
    const mayOpen =
      this.#rules.kind === "unread" && record.policy.mode !== EnforcementMode.ENFORCED;
    return isFormer || mayOpen ? { ...order, keepsEnforcedTable: true } : order;
  }

  #recordOutcome(record: PolicyRecord, outcome: ApplyOutcome): void {
    const fault = faultOf(outcome);
    if (fault !== undefined) this.#detail = describeFault(fault);
    else this.#detail = outcome.kind === "applied" ? "" : outcome.detail;
    this.#rules = rulesAfterApply(this.#rules, record, outcome);
    switch (outcome.kind) {
      case "applied":
      case "unstored":
        if (outcome.kind === "applied") this.#stored = record;
        this.#desired = record;
        this.#isLatestMissing = false;
        this.#isBehind = outcome.kind === "unstored";
        this.#refused = this.#refused.filter((digest) => digest !== record.digest);
        return;
      case "overtaken":
        this.#isBehind = true;
        return;
      case "refused":
        this.#refused = rememberRefused(this.#refused, record.digest);
        this.#refusedDetail = outcome.detail;
        if (record.digest === this.#desired?.digest) {
          // Fall back to the previous policy. A stored policy is retried indefinitely.
          this.#desired = this.#lastGood;
          this.#isBehind = true;
        }
        return;
      case "failed":
        this.#desired = record;
        this.#isLatestMissing = !outcome.mayBeInForce;
        this.#isBehind = true;
        return;
      default:
        outcome satisfies never;
    }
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
