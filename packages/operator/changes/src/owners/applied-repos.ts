import { OperatorError } from "@ringwall/basics";
import {
  type ConfigTree,
  idOf,
  listLastApplies,
  listWrittenOwners,
  mapParallel,
  type Operator,
  readConfigTree,
  readTexts,
} from "@ringwall/client";
import { type Ledger, type LiveTrees, Owners } from "@ringwall/declared";
import type { TreeFile } from "@ringwall/policy";
import type { CommitSummary } from "@ringwall/wire";
import type { ChangeContext } from "../context.ts";
import { fetchLedger } from "../repo/live-snapshot.ts";
import { effectiveContent } from "./file-keys.ts";

/** A repo's last apply. The repo's name is the ledger's `gateway`. */
export interface AppliedRepo {
  readonly ledger: Ledger;
  /** Undefined if a snapshot file has no history. */
  readonly commit: CommitSummary | undefined;
}

/** Returns the last apply of each repo up to a commit. */
export async function readAppliedRepos(
  operator: Operator,
  commitId: Uint8Array,
): Promise<AppliedRepo[]> {
  return mapParallel(await listLastApplies(operator, commitId), async (apply) => ({
    commit: apply.commit,
    ledger: await fetchLedger(operator, apply.ledgerSha256),
  }));
}

/** Like `readAppliedRepos` for the head. */
export async function readLiveRepos(
  operator: Operator,
  { commit, ledgerSha256 }: ConfigTree,
): Promise<AppliedRepo[]> {
  if (commit === undefined || ledgerSha256.length === 0) return [];
  return readAppliedRepos(operator, idOf(commit));
}

/**
 * Returns the owners at a commit, for a command without a repo. Such a command may be what repairs the
 * store, so a lost ledger is only a warning. With `withDeleted`, deleted documents have their last owners.
 */
export async function readOwners(
  context: ChangeContext,
  commit: CommitSummary | undefined,
  withDeleted = false,
): Promise<Owners> {
  const operator = await context.operator();
  const applies = commit === undefined ? [] : await listLastApplies(operator, idOf(commit));
  const repos = await mapParallel(applies, async (apply): Promise<AppliedRepo[]> => {
    try {
      return [{ commit: apply.commit, ledger: await fetchLedger(operator, apply.ledgerSha256) }];
    } catch (error) {
      if (!(error instanceof OperatorError && error.code === "refused")) throw error;
      const name = apply.commit?.repo || "a repo";
      context.warn(`the documents of ${name} count as nobody's: ${error.message}`);
      return [];
    }
  });
  return readOwnersWith(operator, commit, repos.flat(), withDeleted);
}

/** Like `readOwners`, given each repo's last apply up to the commit. */
export async function readOwnersWith(
  operator: Operator,
  commit: CommitSummary | undefined,
  applies: readonly AppliedRepo[],
  withDeleted = false,
): Promise<Owners> {
  if (commit === undefined) return new Owners([]);
  const written = await listWrittenOwners(operator, idOf(commit), withDeleted);
  const claims = applies.map(({ ledger, commit: apply }) => ({
    ledger,
    sequence: Number(apply?.inputs?.configSequence ?? 0n),
    author: apply?.author ?? "",
    scope: apply?.scope ?? "",
  }));
  return new Owners(claims, written);
}

/** Reads the live documents of all owners but one repo, apart from their connection tests. */
export async function readOtherOwnersFiles(
  operator: Operator,
  gateway: string,
  declared: LiveTrees,
): Promise<TreeFile[]> {
  const config = await readConfigTree(operator);
  const repos = await readLiveRepos(operator, config);
  const owners = await readOwnersWith(operator, config.commit, repos);
  const isOthers = (path: string) => (owners.ownerOf(path)?.name ?? gateway) !== gateway;
  const files = config.files.filter(
    ({ path }) => !path.startsWith("tests/") && isOthers(path) && !effectiveContent(declared, path),
  );
  return readTexts(operator, files);
}
