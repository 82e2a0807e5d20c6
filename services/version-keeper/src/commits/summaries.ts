import { create } from "@bufbuild/protobuf";
import { isGrantPath } from "@ringwall/policy";
import type { CommitEntry, ConfigLog } from "@ringwall/streams";
import {
  type CommitSummary,
  CommitSummarySchema,
  fromHex,
  type Inputs,
  InputsSchema,
} from "@ringwall/wire";
import { pathOfKey } from "./permissions.ts";

/** Returns the inputs that identify a commit. The head is given the current generation. */
export function commitInputs(log: ConfigLog, commit: CommitEntry): Inputs {
  return create(InputsSchema, {
    generation: commit === log.head ? log.generation : commit.generation,
    configSequence: BigInt(commit.sequence),
    commitId: fromHex(commit.id),
  });
}

/**
 * Returns the commit's confirmation deadline in Unix milliseconds, or 0 if it is not awaiting
 * confirmation.
 */
export function confirmBy(log: ConfigLog, commit = log.head): bigint {
  const waiting = log.unconfirmed;
  return waiting !== undefined && waiting.commit === commit
    ? BigInt(Math.trunc(waiting.stored.timeUnixMs + waiting.withinMs))
    : 0n;
}

/** Summarizes a commit, with counts in place of its file lists. */
export function commitSummary(log: ConfigLog, commit: CommitEntry): CommitSummary {
  return create(CommitSummarySchema, {
    inputs: commitInputs(log, commit),
    author: commit.author,
    claimedAuthor: commit.claimedAuthor,
    message: commit.message,
    timeUnixMs: commit.timeUnixMs,
    puts: commit.change.puts.length,
    deletes: commit.change.deletes.length,
    weakens: commit.weakens,
    revision: commit.revision,
    confirmByUnixMs: confirmBy(log, commit),
    override: commit.override,
    repo: commit.repo,
    gitRoot: commit.gitRoot,
    scope: commit.scope,
    isRollback: commit.restores !== undefined,
    restores: fromHex(commit.restores ?? ""),
    isAboutDeadlines: isAboutDeadlines(commit),
  });
}

function isAboutDeadlines({ endings, change: { puts, deletes } }: CommitEntry): boolean {
  return (
    endings.length + puts.length + deletes.length > 0 &&
    puts.every(({ path }) => isGrantPath(path)) &&
    deletes.every((key) => isGrantPath(pathOfKey(key)))
  );
}
