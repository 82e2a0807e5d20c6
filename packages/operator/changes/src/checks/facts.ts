import type { FindingLine, OperatorError } from "@ringwall/basics";
import type { Change, FlowImpact, GuardSetting, LockOut, ModeEffect } from "@ringwall/client";
import type { Plan } from "@ringwall/declared";
import type { Reverts } from "../git/reverted-commits.ts";
import type { PlanResult } from "../repo/make-plan.ts";
import type { RoleProblem } from "../repo/needed-role.ts";

/** What is known about a change. A check passes if its fact does not apply, and so is absent. */
export interface ChangeFacts {
  /** The refusal to change the documents of another owner. A repo's are among its hand-overs. */
  readonly foreign?: OperatorError | undefined;
  /** The live commits that the change would undo, because its Git checkout lacks them. */
  readonly reverts?: Reverts | undefined;
  /** The plan whose digest `--plan-sha256` names. */
  readonly plan?: Plan;
  /** Set for the apply of a declared repo. */
  readonly repo?: PlanResult;
  /** The refusal of a revocation that an overlay hides. */
  readonly hiddenRevocation?: OperatorError | undefined;
  readonly change?: Pick<Change, "base" | "puts" | "removals" | "editsQuarantines">;
  /** For a rollback, the name of the commit that it returns to. */
  readonly returnsTo?: string;
  /** What the change's routes would take over although Ringwall needs it. */
  readonly essential?: readonly string[];
  readonly modes?: ModeEffect;
  /** The fallback ports, such as SSH, that the change closes to some sources. */
  readonly lockOuts?: readonly LockOut[];
  /** True if the command has no `--confirm-within`. */
  readonly lacksDeadline?: boolean;
  /** The hosts that a change of the registry would remove while they are still part of the fleet. */
  readonly members?: readonly { readonly id: string; readonly isConnected: boolean }[];
  /**
   * The version-keeper decides about roles, tests and flows as it stores a commit. So only a plan,
   * which it never sees, and a change of the registry need these three.
   */
  readonly roles?: readonly RoleProblem[];
  readonly tests?: readonly FindingLine[];
  readonly flows?: GuardedFlows | undefined;
}

/** A change's effect on recorded flows, and how strictly it is judged. */
export interface GuardedFlows extends Pick<GuardSetting, "isStrict"> {
  readonly impact: FlowImpact;
}

/** The flags that let a change pass a check. */
export interface CheckOptions {
  readonly planSha256?: string;
  readonly allowDestructive?: boolean;
  /** Reason for overwriting changes that were made outside Git. */
  readonly allowDrift?: string;
  /** Numbers of the commits that may be reverted. */
  readonly undo?: readonly string[];
  readonly override?: string;
  /** Milliseconds until the change is rolled back unless it is confirmed. */
  readonly confirmWithin?: number;
  readonly expectClosed?: number;
  readonly expectFrozen?: number;
  readonly expectUnenforced?: number;
}

/** A pure check. It returns its reasons to refuse a change, if there are any. */
export type Check = (
  facts: ChangeFacts,
  options: CheckOptions,
) => OperatorError | readonly OperatorError[] | undefined;
