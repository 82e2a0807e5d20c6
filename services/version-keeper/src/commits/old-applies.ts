/**
 * Finds the applies in a history that may be older than 0.7.0. Before that release, an apply named no
 * repo, and only its ledger did.
 */
import type { Task } from "@ringwall/actor";
import type { BlobSource } from "@ringwall/config-tree";
import type { CommitEntry } from "@ringwall/streams";
import { readStoredLedger } from "./stored-ledger.ts";

/** Returns the applies up to a sequence in order, each with its repo's name. Throws EffectFailed. */
export function* readApplies(
  blobs: BlobSource,
  commits: readonly CommitEntry[],
  lastSequence: number,
): Task<[repo: string, apply: CommitEntry][]> {
  const named: [string, CommitEntry][] = [];
  for (const apply of listApplies(commits, lastSequence)) {
    const repo = apply.repo || (yield* readStoredLedger(blobs, apply.ledgerSha256))?.gateway;
    if (repo !== undefined) named.push([repo, apply]);
  }
  return named;
}

/** There was only one repo then, so only the last of such applies in a row counts. */
function listApplies(commits: readonly CommitEntry[], lastSequence: number): CommitEntry[] {
  const applies: CommitEntry[] = [];
  let ledger = "";
  for (const commit of commits) {
    if (commit.sequence > lastSequence) break;
    const previous = applies.at(-1);
    if (commit.repo !== "") applies.push(commit);
    else if (commit.ledgerSha256 !== ledger && !isRollback(commit, previous)) {
      if (previous?.repo === "") applies.pop();
      applies.push(commit);
    }
    ledger = commit.ledgerSha256;
  }
  return applies;
}

/** A rollback wrote a ledger too. It has no Git revision, and a default message. */
function isRollback(commit: CommitEntry, previous: CommitEntry | undefined): boolean {
  if (commit.restores !== undefined) return true;
  if (commit.revision !== "") return false;
  return (previous?.revision ?? "") !== "" || commit.message.startsWith("roll back to commit ");
}

/** Until 0.8.0, a commit did not say that it applied files. Its Git revision or default message shows that. */
export function isOldFileApply({ revision, message }: CommitEntry): boolean {
  return revision !== "" || message.startsWith("apply ");
}
