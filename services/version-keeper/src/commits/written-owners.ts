/**
 * The owners that ledgers do not record. What an author with a scope writes outside a repo belongs to
 * that scope, unless another had it already. What a rollback brings back returns to its last owner.
 */
import { type Task, yieldToMailbox } from "@ringwall/actor";
import { compareBytes } from "@ringwall/byte-order";
import type { BlobSource } from "@ringwall/config-tree";
import { Owners, type RepoClaim, type WrittenOwner } from "@ringwall/declared/ledger";
import { type CommitEntry, type ConfigLog, keyOf } from "@ringwall/streams";
import { Layer } from "@ringwall/wire";
import { changedPaths } from "./permissions.ts";
import { findLastApplies } from "./repo-applies.ts";
import { readStoredLedger } from "./stored-ledger.ts";

const CHANGES_PER_STEP = 10_000;

/** Who has written a document. Either `repo` or `scope` is empty. */
interface Writer {
  readonly repo: string;
  readonly scope: string;
  /** True while the document is as an apply wrote it, so that only the ledgers count. */
  readonly isApplied: boolean;
}

/** Returns those owners as of the commit `last`, in byte order of the paths. */
export function* findWrittenOwners(
  commits: readonly CommitEntry[],
  last: CommitEntry,
  withDeleted: boolean,
): Task<WrittenOwner[]> {
  const mayHaveAny = ({ scope, restores }: CommitEntry) => scope !== "" || restores !== undefined;
  if (!withDeleted && !commits.some(mayHaveAny)) return [];
  const writers = new Map<string, Writer>();
  const keys = new Set<string>();
  const isLive = (path: string) =>
    keys.has(keyOf(Layer.CORE, path)) || keys.has(keyOf(Layer.ENVIRONMENT, path));
  let changes = 0;
  for (const commit of commits) {
    const { change, repo, formerRepo } = commit;
    for (const [path, writer] of formerRepo === "" ? [] : writers) {
      if (writer.repo === formerRepo) writers.set(path, { ...writer, repo });
    }
    const paths = changedPaths(change);
    for (const path of paths) {
      const writer = writerAfter(commit, writers.get(path), !isLive(path));
      if (writer === undefined) writers.delete(path);
      else writers.set(path, writer);
    }
    for (const key of change.deletes) keys.delete(key);
    for (const { key } of change.puts) keys.add(key);
    if (commit === last) break;
    changes += paths.length + 1;
    if (changes >= CHANGES_PER_STEP) {
      changes = 0;
      yield* yieldToMailbox();
    }
  }
  return [...writers]
    .filter(([path, { isApplied }]) => (isLive(path) ? !isApplied : withDeleted))
    .map(([path, { repo, scope }]) => ({ path, repo, scope, isDeleted: !isLive(path) }))
    .sort((a, b) => compareBytes(a.path, b.path));
}

function writerAfter(
  { repo, scope, restores }: CommitEntry,
  before: Writer | undefined,
  isCreated: boolean,
): Writer | undefined {
  if (repo !== "") return { repo, scope: "", isApplied: true };
  if (restores !== undefined) return before && isCreated ? { ...before, isApplied: false } : before;
  const own = scope === "" ? undefined : { repo: "", scope, isApplied: false };
  if (isCreated) return own;
  return before === undefined || before.isApplied ? (own ?? before) : before;
}

/** Returns all owners at the head, also those of deleted documents. Throws EffectFailed. */
export function* readOwners(blobs: BlobSource, log: ConfigLog): Task<Owners> {
  const { head, commits } = log;
  const claims: RepoClaim[] = [];
  for (const apply of (yield* findLastApplies(blobs, log, head)).values()) {
    const ledger = yield* readStoredLedger(blobs, apply.ledgerSha256);
    if (ledger !== undefined) claims.push({ ...apply, ledger });
  }
  return new Owners(claims, head && (yield* findWrittenOwners(commits, head, true)));
}
