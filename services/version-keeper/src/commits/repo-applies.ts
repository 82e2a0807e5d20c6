/**
 * The applies of declared repos. Each has a ledger that lists only its own repo's files, so the
 * history says which repo owns what. A rollback is a live change, and is never taken for an apply.
 */
import type { Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import type { BlobSource } from "@ringwall/config-tree";
import { Content, DeclaredError, type Ledger, readLedger } from "@ringwall/declared/ledger";
import type { CommitEntry, ConfigLog } from "@ringwall/streams";
import { type CommitRequest, toHex } from "@ringwall/wire";

const MAX_NAME_LENGTH = 255;

/** Returns each repo's last apply up to the commit `last`, by the repo's name. Throws EffectFailed. */
export function* findLastApplies(
  blobs: BlobSource,
  log: ConfigLog,
  last: CommitEntry | undefined = log.head,
): Task<ReadonlyMap<string, CommitEntry>> {
  const applies = new Map<string, CommitEntry>();
  for (const apply of listApplies(log.commits, last?.sequence ?? 0)) {
    const name = apply.repo || (yield* readStoredLedger(blobs, apply.ledgerSha256))?.gateway;
    applies.delete(apply.formerRepo);
    if (name !== undefined) applies.set(name, apply);
  }
  return applies;
}

/** Older CLIs name no repo, and cannot change it, so only the last of their applies in a row counts. */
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

/** An older CLI's rollback writes a ledger too. It has no Git revision, and a default message. */
function isRollback(commit: CommitEntry, previous: CommitEntry | undefined): boolean {
  if (commit.restores !== undefined) return true;
  if (commit.revision !== "") return false;
  return (previous?.revision ?? "") !== "" || commit.message.startsWith("roll back to commit ");
}

/** Returns undefined if the blob is missing or is no ledger. Throws EffectFailed. */
export function* readStoredLedger(blobs: BlobSource, sha256: string): Task<Ledger | undefined> {
  const reading = sha256 === "" ? undefined : yield* blobs.read(sha256);
  try {
    return reading?.ok ? readLedger(new Content(reading.bytes)) : undefined;
  } catch (error) {
    if (error instanceof DeclaredError) return undefined;
    throw error;
  }
}

/** Checks that a request which names a repo has that repo's ledger. Throws ApiFailure `invalid`. */
export function* checkRepoFields(blobs: BlobSource, request: CommitRequest): Task<void> {
  const { repo, formerRepo, ledgerSha256, restores } = request;
  if (repo === "" && formerRepo === "") return;
  const ledger = yield* readStoredLedger(blobs, toHex(ledgerSha256));
  if (ledger?.gateway !== repo || restores.length > 0 || formerRepo.length > MAX_NAME_LENGTH) {
    const message =
      "a commit that applies a repo needs that repo's ledger, and can't be a rollback";
    throw new ApiFailure("invalid", message);
  }
}
