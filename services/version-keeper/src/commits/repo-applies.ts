/**
 * The applies of declared repos. Each has a ledger that lists only its own repo's files, so the
 * history says which repo owns what. A rollback is a live change, and is never taken for an apply.
 */
import type { Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import type { BlobSource } from "@ringwall/config-tree";
import type { CommitEntry, ConfigLog } from "@ringwall/streams";
import { type CommitRequest, toHex } from "@ringwall/wire";
import { readApplies } from "./old-applies.ts";
import { readStoredLedger } from "./stored-ledger.ts";

const MAX_NAME_LENGTH = 255;

/** Returns each repo's last apply up to the commit `last`, by the repo's name. Throws EffectFailed. */
export function* findLastApplies(
  blobs: BlobSource,
  log: ConfigLog,
  last: CommitEntry | undefined = log.head,
): Task<ReadonlyMap<string, CommitEntry>> {
  const applies = new Map<string, CommitEntry>();
  for (const [repo, apply] of yield* readApplies(blobs, log.commits, last?.sequence ?? 0)) {
    applies.delete(apply.formerRepo);
    applies.set(repo, apply);
  }
  return applies;
}

/** Checks that a request has a ledger if and only if it names that ledger's repo. Throws ApiFailure `invalid`. */
export function* checkRepoFields(blobs: BlobSource, request: CommitRequest): Task<void> {
  const { repo, formerRepo, ledgerSha256, restores } = request;
  if (repo === "" && formerRepo === "" && ledgerSha256.length === 0) return;
  const ledger = yield* readStoredLedger(blobs, toHex(ledgerSha256));
  if (ledger?.gateway !== repo || restores.length > 0 || formerRepo.length > MAX_NAME_LENGTH) {
    const message =
      "a commit that applies a repo needs that repo's name and ledger, and can't be a rollback";
    throw new ApiFailure("invalid", message);
  }
}
