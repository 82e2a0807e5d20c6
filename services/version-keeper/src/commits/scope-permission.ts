/** Applies `findOutOfScope` to the commits of authors who have a scope. */
import type { Sender, Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import {
  type Configuration,
  type DocumentVersions,
  findOutOfScope,
  type Restriction,
} from "@ringwall/policy";
import type { CommitEntry, TreeChange } from "@ringwall/streams";
import { OWN_AUTHOR } from "@ringwall/wire";
import { type PermissionDeps, versionsOfChange, versionsOfCommit } from "./document-versions.ts";
import { changedPaths } from "./permissions.ts";

/**
 * Throws ApiFailure `denied` if the sender has a scope, and one of `paths` is outside it before or
 * after `change`. The paths have no layer, and the change need not touch them. `after` is the
 * configuration that the change results in. Throws EffectFailed.
 */
export function* checkScopePermission(
  deps: PermissionDeps,
  sender: Sender,
  paths: readonly string[],
  change: TreeChange,
  after: Configuration,
): Task<void> {
  if (sender.scope === undefined || paths.length === 0) return;
  const versions = yield* versionsOfChange(deps, paths, change, after);
  const { commits } = deps.context.config.log;
  const outside = firstOutOfScope(sender, paths, versions, commits);
  if (outside === undefined) return;
  const message = `${sender.name} has the scope ${sender.scope.selector} and may not change ${outside.reason}; let an author with a wider scope apply it`;
  throw new ApiFailure("denied", message);
}

/** Describes what a stored commit changed outside the sender's scope, if anything. Throws EffectFailed. */
export function* changeOutOfScope(
  deps: PermissionDeps,
  sender: Sender,
  commit: CommitEntry,
): Task<string | undefined> {
  if (sender.scope === undefined) return undefined;
  const paths = changedPaths(commit.change);
  if (paths.length === 0)
    return commit.author === sender.name ? undefined : "no document within the scope";
  const versions = yield* versionsOfCommit(deps, commit);
  return firstOutOfScope(sender, paths, versions, deps.context.config.log.commits)?.reason;
}

function firstOutOfScope(
  { name, scope }: Sender,
  paths: readonly string[],
  versions: DocumentVersions,
  commits: readonly CommitEntry[],
): Restriction | undefined {
  let writers: ReadonlyMap<string, string> | undefined;
  const ownsUnused = (path: string): boolean => {
    writers ??= lastWriters(commits);
    return (writers.get(path) ?? name) === name;
  };
  return scope && findOutOfScope(paths, { versions, scope, ownsUnused })[0];
}

/** Returns who last wrote or deleted each path. An automatic rollback does not count. */
function lastWriters(commits: readonly CommitEntry[]): Map<string, string> {
  const writers = new Map<string, string>();
  for (const { author, change } of commits) {
    if (author !== OWN_AUTHOR) for (const path of changedPaths(change)) writers.set(path, author);
  }
  return writers;
}
