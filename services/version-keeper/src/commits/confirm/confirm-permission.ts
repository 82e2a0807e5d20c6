import type { Sender, Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { setsLabelsOrModes } from "@ringwall/policy";
import type { CommitEntry } from "@ringwall/streams";
import type { PermissionDeps } from "../document-versions.ts";
import { changesGuardrail } from "../guardrail-permission.ts";
import { changedPaths, hasOperatorRole } from "../permissions.ts";
import { changeOutOfScope } from "../scope-permission.ts";

/** Throws ApiFailure `denied` unless the sender may confirm the commit. Throws EffectFailed. */
export function* checkConfirmPermission(
  deps: PermissionDeps,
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
  deps: PermissionDeps,
  sender: Sender,
  commit: CommitEntry,
): Task<string | undefined> {
  if (hasOperatorRole(deps.context.names, sender)) return undefined;
  if (commit.weakens > 0 || changedPaths(commit.change).some(setsLabelsOrModes))
    return "labels or modes";
  if (yield* changesGuardrail(deps, commit)) return "a tiered ruleset or what it uses";
  return yield* changeOutOfScope(deps, sender, commit);
}
