import { compareBytes } from "@ringwall/byte-order";
import type { CommitEntry } from "./config-log.ts";
import type { FileEntry, TreeChange } from "./live-tree.ts";

/** The changes that revert a commit. */
export interface RevertPlan {
  /** Restores the commit's files to their previous state. */
  readonly change: TreeChange;
  /** Keys of the commit's files that later commits wrote or deleted. These are not reverted. */
  readonly left: readonly string[];
}

/** Computes the changes that revert a commit. `log` must have been created with `"commits"`. */
export function planRevert(
  log: { readonly commits: readonly Pick<CommitEntry, "sequence" | "change">[] },
  commit: CommitEntry,
): RevertPlan {
  const open = new Set(keysOf(commit.change));
  const at = log.commits.findLastIndex(({ sequence }) => sequence === commit.sequence);
  const left = log.commits
    .slice(at + 1)
    .flatMap(({ change }) => keysOf(change))
    .filter((key) => open.delete(key));
  const puts: FileEntry[] = [];
  const deletes: string[] = [];
  for (let index = at - 1; index >= 0 && open.size > 0; index -= 1) {
    const change = log.commits[index]?.change;
    for (const put of change?.puts ?? []) if (open.delete(put.key)) puts.push(put);
    for (const key of change?.deletes ?? []) if (open.delete(key)) deletes.push(key);
  }
  // A file that no earlier commit wrote did not exist, so delete it.
  for (const key of open) deletes.push(key);
  return {
    change: {
      puts: puts.sort((a, b) => compareBytes(a.key, b.key)),
      deletes: deletes.sort(compareBytes),
    },
    left: left.sort(compareBytes),
  };
}

function keysOf({ puts, deletes }: TreeChange): string[] {
  return [...puts.map(({ key }) => key), ...deletes];
}
