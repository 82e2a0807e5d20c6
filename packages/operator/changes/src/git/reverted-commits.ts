import { OperatorError } from "@ringwall/basics";
import {
  type Change,
  commitsNewestFirst,
  getBlob,
  idOf,
  type LiveFile,
  type Operator,
  readConfigTree,
} from "@ringwall/client";
import { fileText } from "@ringwall/policy/paths";
import { type CommitSummary, toHex } from "@ringwall/wire";
import type { Checkout } from "./checkout.ts";

/** A commit that applying a stale Git checkout would revert. */
export interface RevertedCommit {
  readonly sequence: bigint;
  readonly author: string;
  readonly message: string;
  /** Git revision that the commit was applied from; empty for a change made outside Git. */
  readonly revision: string;
  /** The commit's files that would be overwritten or removed, as `<layer>/<path>`. */
  readonly files: readonly string[];
  /** The repo that the commit applied, if any. Such a commit is no drift, even without a revision. */
  readonly repo: string;
}

/** The commits that a change would revert. */
export interface Reverts {
  readonly undone: readonly RevertedCommit[];
  /** True if the checkout is a shallow clone, which may only seem to lack them. */
  readonly isShallow: boolean;
}

/** Options that allow reverting commits. */
interface UndoOptions {
  readonly undo?: readonly string[];
  readonly allowDrift?: string;
}

type Files = ReadonlyMap<string, Uint8Array>;

/**
 * Finds the commits that a change from a Git checkout would revert, newest first. Candidates are
 * the commits since the last one that the checkout contains. One counts if the change overwrites or
 * removes a file that it changed, and that file's live content appears in none of the checkout's
 * later commits. Returns nothing if no commit has come from Git yet. Only a commit that passes `mayBeBase`
 * counts as contained.
 */
export async function findRevertedCommits(
  operator: Operator,
  checkout: Checkout,
  { puts, removals }: Pick<Change, "puts" | "removals">,
  live: readonly LiveFile[],
  mayBeBase: (commit: CommitSummary) => boolean = () => true,
): Promise<readonly RevertedCommit[]> {
  const { since, base } = await commitsSince(operator, checkout, mayBeBase);
  if (since.length === 0) return [];
  const names = [...puts, ...removals].map(({ layer, path }) => `${layer}/${path}`);
  const now = digestsOf(live);
  const before = await filesAt(operator, base);
  const open = new Set<string>();
  for (const name of names) {
    if (isSame(now.get(name), before.get(name))) continue;
    const digest = now.get(name);
    const isKnown =
      digest !== undefined &&
      (await checkout.hasContentInHistory(await getBlob(operator, digest), base?.revision));
    if (!isKnown) open.add(name);
  }
  const undone: RevertedCommit[] = [];
  for (const [index, commit] of since.entries()) {
    if (open.size === 0) break;
    const older = await filesAt(operator, since[index + 1] ?? base);
    const files = [...open].filter((name) => !isSame(now.get(name), older.get(name))).sort();
    for (const name of files) open.delete(name);
    const { inputs, message, revision, repo } = commit;
    if (files.length > 0 && !(await checkout.contains(revision))) {
      const sequence = inputs?.configSequence ?? 0n;
      undone.push({ sequence, author: commit.author, message, revision, files, repo });
    }
  }
  return undone;
}

/** Returns the commits that the checkout lacks, newest first, and the commit before them. */
async function commitsSince(
  operator: Operator,
  checkout: Checkout,
  mayBeBase: (commit: CommitSummary) => boolean,
) {
  const since: CommitSummary[] = [];
  let ofGit = 0;
  for await (const commit of commitsNewestFirst(operator)) {
    const { revision } = commit;
    if (mayBeBase(commit) && (await checkout.contains(revision))) return { since, base: commit };
    since.push(commit);
    if (revision !== "") ofGit = since.length;
  }
  // No revision of this checkout was ever applied, so go back only to the first commit from Git.
  return { since: since.slice(0, ofGit), base: since[ofGit] };
}

async function filesAt(operator: Operator, commit: CommitSummary | undefined): Promise<Files> {
  return commit === undefined
    ? new Map()
    : digestsOf((await readConfigTree(operator, idOf(commit))).files);
}

function digestsOf(files: readonly LiveFile[]): Files {
  return new Map(files.map(({ layer, path, sha256 }) => [`${layer}/${path}`, sha256]));
}

function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : toHex(a) === toHex(b);
}

/** Formats one line for each commit that would be reverted. */
export function revertedLines(undone: readonly RevertedCommit[]): string[] {
  return undone.map(
    ({ sequence, author, message, files }) =>
      `this undoes commit ${sequence} by ${author} "${message}": ${files.map(fileText).join(", ")}`,
  );
}

/** Adds to reverted commits what their refusal needs. Undefined if there are none. */
export async function readReverts(
  checkout: Checkout | undefined,
  undone: readonly RevertedCommit[],
): Promise<Reverts | undefined> {
  if (undone.length === 0) return undefined;
  return { undone, isShallow: (await checkout?.isShallow()) ?? false };
}

/**
 * Returns a refusal that lists commits, authors and files, unless `--undo` names every reverted
 * commit. `--allow-drift` also covers commits made outside Git.
 */
export function revertError(
  { undone, isShallow }: Reverts,
  { undo = [], allowDrift = "" }: UndoOptions,
): OperatorError | undefined {
  const open = undone.filter(
    ({ sequence, revision, repo }) =>
      !undo.includes(`${sequence}`) && !(revision === "" && repo === "" && allowDrift !== ""),
  );
  if (open.length === 0) return undefined;
  const numbers = [...new Set(undone.map(({ sequence }) => sequence))].join(" ");
  const fetch = isShallow
    ? "fetch the whole history, which this shallow clone lacks (git fetch --unshallow)"
    : "bring the checkout up to date (git pull)";
  return new OperatorError("refused", "this checkout is missing changes that are already live", {
    lines: revertedLines(open),
    hint: `${fetch}, import live changes (ringwall pull --drift), or add --undo ${numbers} to revert them`,
    data: { undone: open },
  });
}
