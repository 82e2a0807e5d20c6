import { type Change, commitsNewestFirst, idOf, type Operator } from "@ringwall/client";
import type { CommitSummary } from "@ringwall/wire";
import { Checkout } from "../git/checkout.ts";
import { findRevertedCommits, type RevertedCommit } from "../git/reverted-commits.ts";
import { readAppliedRepos } from "../owners/applied-repos.ts";
import type { DeclaredRepo } from "./declared-repo.ts";
import { sequenceOf } from "./last-apply.ts";
import type { LiveSnapshot } from "./live-snapshot.ts";
import type { Ownership } from "./ownership.ts";

/** Whether a copy of a repo is older than the one that was applied. */
export interface StaleCheck {
  /** Commits that applying would undo, because the copy does not contain them. */
  readonly undone: readonly RevertedCommit[];
  /** Set if the check needs Git's history, which is not available. */
  readonly unchecked?: Unchecked;
}

/** A check for a stale checkout that could not be made. */
export interface Unchecked {
  readonly reason: string;
  /** The last apply, if it came from Git. A copy without a history must not replace it unasked. */
  readonly fromGit?: CommitSummary;
}

/** Inputs of `checkStale`. */
export interface StaleInput extends Ownership {
  readonly repo: DeclaredRepo;
  readonly reading: LiveSnapshot;
  readonly checkout: Checkout | undefined;
  readonly change: Pick<Change, "puts" | "removals">;
  /** True if the live configuration comes from a file. */
  readonly isSnapshot: boolean;
}

/** The reason for not checking a checkout that is there. */
export const NO_GIT = "the program git is not installed";

/** Without Git, a copy is compared with this many earlier applies. */
const APPLIES_COMPARED = 20;

/** Finds out whether applying a repo would undo what a newer copy of it has applied. */
export async function checkStale(operator: Operator, input: StaleInput): Promise<StaleCheck> {
  const { reading, own, checkout, change } = input;
  const last = own?.commit;
  if (change.puts.length + change.removals.length === 0) return { undone: [] };
  if (checkout === undefined) {
    return last === undefined ? { undone: [] } : checkWithoutGit(operator, input, last);
  }
  // Another repo's apply, or a single file's, says nothing about the rest of this checkout.
  const mayBeBase = (commit: CommitSummary) =>
    last === undefined ||
    (sequenceOf(commit) <= sequenceOf(last) && ["", last.repo].includes(commit.repo));
  const files = reading.config?.files ?? [];
  const found = await findRevertedCommits(operator, checkout, change, files, mayBeBase);
  // Commits without a Git revision are drift, and other repos' files have a check of their own.
  const others = new Set(input.others.map(({ ledger }) => ledger.gateway));
  const undone = found.filter(({ revision, repo }) => revision !== "" && !others.has(repo));
  if (last !== undefined && last.revision !== "" && !(await checkout.contains(last.revision))) {
    const named = new Set(undone.flatMap((each) => each.files));
    const pulled = (await findPulledFiles(input, checkout, found)).filter((key) => !named.has(key));
    if (pulled.length > 0) undone.push(asReverted(last, pulled));
  }
  if (undone.length === 0 || !input.isSnapshot || !(await checkout.isShallow())) return { undone };
  return { undone: [], unchecked: { reason: "this is a shallow clone" } };
}

/**
 * Returns the last apply's files that the change would undo, although no commit from Git wrote them
 * last. They were pulled before that apply, or changed live since.
 */
async function findPulledFiles(
  { own, reading, change }: StaleInput,
  checkout: Checkout,
  found: readonly RevertedCommit[],
): Promise<string[]> {
  const listed = new Set(own?.ledger.files);
  const keys = new Set(found.flatMap(({ revision, files }) => (revision === "" ? files : [])));
  for (const { layer, path } of change.removals) {
    const key = `${layer}/${path}`;
    const content = listed.has(key) ? reading.live[layer].get(path) : undefined;
    if (content && !(await checkout.hasContentInHistory(content.bytes))) keys.add(key);
  }
  return [...keys].filter((key) => listed.has(key)).sort();
}

function asReverted(commit: CommitSummary, files: readonly string[]): RevertedCommit {
  const { author, message, revision, repo } = commit;
  return { sequence: sequenceOf(commit), author, message, revision, files, repo };
}

async function checkWithoutGit(
  operator: Operator,
  { repo, change, own }: StaleInput,
  last: CommitSummary,
): Promise<StaleCheck> {
  const lacksProgram = await Checkout.lacksProgram(repo.root);
  const reason = lacksProgram ? NO_GIT : "this is no Git checkout";
  if (last.revision !== "") return { undone: [], unchecked: { reason, fromGit: last } };
  const earlier: CommitSummary[] = [];
  for await (const commit of commitsNewestFirst(operator)) {
    const isEarlier = sequenceOf(commit) < sequenceOf(last);
    if (isEarlier && commit.repo === own?.ledger.gateway) earlier.push(commit);
    if (earlier.length === APPLIES_COMPARED) break;
  }
  // A folder that was never in Git has no other copies to fall behind.
  if (!lacksProgram && earlier.every(({ revision }) => revision === "")) return { undone: [] };
  const { renderSha256 } = repo.rendered;
  for (const commit of own?.ledger.renderSha256 === renderSha256 ? [] : earlier) {
    const repos = await readAppliedRepos(operator, idOf(commit));
    if (!repos.some(({ ledger }) => ledger.renderSha256 === renderSha256)) continue;
    const files = [...change.puts, ...change.removals].map((it) => `${it.layer}/${it.path}`);
    return { undone: [asReverted(last, files)], unchecked: { reason } };
  }
  return { undone: [], unchecked: { reason } };
}

/** Says why a copy was not checked. */
export function uncheckedText({ reason }: Unchecked): string {
  return `can't check that this copy is up to date: ${reason}`;
}
