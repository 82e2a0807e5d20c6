/** Applies `findOperatorOnly` to the commits of senders who lack the operator role. */
import type { Sender, Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { type Configuration, findOperatorOnly, mayBeGuardrail } from "@ringwall/policy";
import type { CommitEntry, TreeChange } from "@ringwall/streams";
import { type PermissionDeps, versionsOfChange, versionsOfCommit } from "./document-versions.ts";
import { changedPaths, hasOperatorRole } from "./permissions.ts";

/**
 * Throws ApiFailure `denied` if a sender without the operator role changes a guardrail. `after` is
 * the configuration that the change results in. Throws EffectFailed.
 */
export function* checkGuardrailPermission(
  deps: PermissionDeps,
  sender: Sender,
  change: TreeChange,
  after: Configuration,
): Task<void> {
  const paths = changedPaths(change).filter(mayBeGuardrail);
  if (paths.length === 0 || hasOperatorRole(deps.context.names, sender)) return;
  const versions = yield* versionsOfChange(deps, paths, change, after);
  const [touched] = findOperatorOnly(paths, versions);
  if (touched !== undefined) {
    const message = `${sender.name} is ${sender.role} and may not change ${touched.reason}; let an operator apply it`;
    throw new ApiFailure("denied", message);
  }
}

/** True if a stored commit changed a guardrail. Throws EffectFailed. */
export function* changesGuardrail(deps: PermissionDeps, commit: CommitEntry): Task<boolean> {
  const paths = changedPaths(commit.change).filter(mayBeGuardrail);
  if (paths.length === 0) return false;
  const versions = yield* versionsOfCommit(deps, commit);
  return findOperatorOnly(paths, versions).length > 0;
}
