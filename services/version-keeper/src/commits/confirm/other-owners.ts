import type { Task } from "@ringwall/actor";
import type { BlobSource } from "@ringwall/config-tree";
import { hasOwner } from "@ringwall/declared/ledger";
import type { CommitEntry, ConfigLog } from "@ringwall/streams";
import { changedPaths } from "../permissions.ts";
import { readOwners } from "../written-owners.ts";

/**
 * Returns the paths that later commits have written or deleted, and that belong to an owner for whom
 * `commit` did not act. Its rollback must leave them as they are. Throws EffectFailed.
 */
export function* findOtherOwnersPaths(
  blobs: BlobSource,
  log: ConfigLog,
  commit: CommitEntry,
): Task<ReadonlySet<string>> {
  const later = log.commits.filter(({ sequence }) => sequence > commit.sequence);
  const written = new Set(later.flatMap(({ change }) => changedPaths(change)));
  if (written.size === 0) return written;
  const owners = yield* readOwners(blobs, log);
  const named = changedPaths(commit.change)
    .filter((path) => !written.has(path))
    .flatMap((path) => owners.lastOwnerOf(path) ?? []);
  const own = [...owners.actingFor(commit, commit.repo), ...new Set(named)];
  const isOthers = (path: string): boolean => {
    const owner = owners.lastOwnerOf(path);
    return owner !== undefined && !hasOwner(own, owner);
  };
  return new Set([...written].filter(isOthers));
}
