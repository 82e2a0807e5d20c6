import { OperatorError } from "@ringwall/basics";
import { type CommitSummary, toHex } from "@ringwall/wire";
import { type Operator, unwrapResponse } from "../operator.ts";

const PAGE = 500;

/** Yields commits, newest first, fetching pages on demand. With `before`, only those with a lower number. */
export async function* commitsNewestFirst(
  operator: Operator,
  pageSize = PAGE,
  before = 0n,
): AsyncGenerator<CommitSummary> {
  let beforeSequence = before;
  for (;;) {
    const answer = unwrapResponse(
      "config.commits",
      await operator.call("config.commits", {
        beforeSequence,
        limit: pageSize,
      }),
    );
    yield* answer.commits;
    const last = answer.commits.at(-1)?.inputs?.configSequence;
    if (!answer.more || last === undefined) return;
    beforeSequence = last;
  }
}

/** Commits, newest first. */
export interface CommitList {
  readonly commits: readonly CommitSummary[];
  /** True if the limit left out matching commits. */
  readonly more: boolean;
}

/**
 * Lists the newest matching commits. An old commit does not end the search, because each commit has
 * the time of its writer's clock.
 */
export async function listCommits(
  operator: Operator,
  limit: number,
  matches?: (commit: CommitSummary) => boolean,
): Promise<CommitList> {
  const commits: CommitSummary[] = [];
  const pageSize = matches === undefined ? Math.min(limit + 1, PAGE) : PAGE;
  for await (const commit of commitsNewestFirst(operator, pageSize)) {
    if (matches?.(commit) === false) continue;
    if (commits.length === limit) return { commits, more: true };
    commits.push(commit);
  }
  return { commits, more: false };
}

/** Returns a commit's id as bytes. */
export function idOf(commit: CommitSummary): Uint8Array {
  return commit.inputs?.commitId ?? new Uint8Array();
}

/** A commit and its parent. */
export interface FoundCommit {
  readonly commit: CommitSummary;
  readonly parent: CommitSummary | undefined;
}

const ID = /^[0-9a-f]{4,64}$/i;
const SEQUENCE = /^\d{1,15}$/;

/**
 * Finds a commit by its number or by an id prefix of at least four hex digits. Throws OperatorError
 * `usage` if no commit matches or the prefix is ambiguous.
 */
export async function findCommit(operator: Operator, name: string): Promise<FoundCommit> {
  if (!ID.test(name) && !SEQUENCE.test(name)) {
    throw new OperatorError("usage", `"${name}" is not a commit number or id`);
  }
  const found: FoundCommit[] = [];
  let younger: CommitSummary | undefined;
  const take = (commit: CommitSummary, parent: CommitSummary | undefined) => {
    const isNumber = SEQUENCE.test(name) && commit.inputs?.configSequence === BigInt(name);
    if (isNumber) found.unshift({ commit, parent });
    else if (toHex(idOf(commit)).startsWith(name.toLowerCase()) && ID.test(name)) {
      found.push({ commit, parent });
    }
  };
  for await (const commit of commitsNewestFirst(operator)) {
    if (younger !== undefined) take(younger, commit);
    younger = commit;
  }
  if (younger !== undefined) take(younger, undefined);
  const [first, second] = found;
  if (first === undefined) {
    throw new OperatorError("usage", `there is no commit ${name}`, {
      hint: "`ringwall history` lists the commits",
    });
  }
  const byNumber = SEQUENCE.test(name) && first.commit.inputs?.configSequence === BigInt(name);
  if (second !== undefined && !byNumber) {
    throw new OperatorError(
      "usage",
      `more than one commit begins with ${name}; use a longer prefix`,
    );
  }
  return first;
}
