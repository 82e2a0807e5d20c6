import type { Sender, Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import type { CommitEntry } from "@ringwall/streams";
import { changedPaths, hasOperatorRole, isInventory } from "../api/permissions.ts";
import { changesGuardrail, type GuardrailDeps } from "../config/guardrail-permission.ts";

/** Returns whether the sender has the role that making the commit required. Throws EffectFailed. */
export function* mayConfirm(
  deps: GuardrailDeps,
  sender: Sender,
  commit: CommitEntry,
): Task<boolean> {
  return (yield* forbiddenChange(deps, sender, commit)) === undefined;
}

/** Throws ApiFailure `denied` unless the sender may confirm the commit. Throws EffectFailed. */
export function* checkConfirmPermission(
  deps: GuardrailDeps,
  sender: Sender,
  commit: CommitEntry,
): Task<void> {
  const what = yield* forbiddenChange(deps, sender, commit);
  if (what !== undefined) {
    const message = `${sender.name} is ${sender.role} and may not confirm commit ${commit.sequence}, which changes ${what}; let an operator confirm it`;
    throw new ApiFailure("denied", message);
  }
}

function* forbiddenChange(
  deps: GuardrailDeps,
  sender: Sender,
  commit: CommitEntry,
): Task<string | undefined> {
  if (hasOperatorRole(deps.context.names, sender)) return undefined;
  if (commit.weakens > 0 || changedPaths(commit.change).some(isInventory)) return "labels or modes";
  return (yield* changesGuardrail(deps, commit)) ? "a tiered ruleset or what it uses" : undefined;
}
