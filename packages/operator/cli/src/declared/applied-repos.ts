import { OperatorError } from "@ringwall/basics";
import {
  type ConfigTree,
  commitsNewestFirst,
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
import { type CommitSummary, toHex } from "@ringwall/wire";
import type { Session } from "../session.ts";
import { effectiveContent } from "./file-keys.ts";
import { fetchLedger, runIdAfter } from "./live-snapshot.ts";

/** A repo's last apply. The repo's name is the ledger's `gateway`. */
export interface AppliedRepo {
  readonly ledger: Ledger;
  /** Undefined if the history is not available, as in a snapshot from an older release. */
  readonly commit: CommitSummary | undefined;
  /** True if the control plane knows only its latest ledger, and so cannot have a second repo. */
  readonly isOnlyPossible?: boolean;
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

/** Like `readAppliedRepos` for the head, also on a version-keeper or snapshot before 0.7.0. */
export async function readLiveRepos(
  operator: Operator,
  { commit, ledgerSha256 }: ConfigTree,
): Promise<AppliedRepo[]> {
  if (commit === undefined || ledgerSha256.length === 0) return [];
  const repos = await readAppliedRepos(operator, idOf(commit));
  if (repos.length > 0) return repos;
  const ledger = await fetchLedger(operator, ledgerSha256);
  return [{ ledger, commit: await findWriter(operator, ledger), isOnlyPossible: true }];
}

/** A ledger's `runId` names the parent of the commit that wrote it. */
async function findWriter(
  operator: Operator,
  { runId }: Ledger,
): Promise<CommitSummary | undefined> {
  let newer: CommitSummary | undefined;
  for await (const commit of commitsNewestFirst(operator)) {
    if (toHex(idOf(commit)) === runId) return newer;
    newer = commit;
  }
  return runId === runIdAfter(undefined) ? newer : undefined;
}

/**
 * Returns the owners at a commit, for a command without a repo. Such a command may be what repairs the
 * store, so a lost ledger is only a warning. With `withDeleted`, deleted documents have their last owners.
 */
export async function readOwners(
  session: Session,
  commit: CommitSummary | undefined,
  withDeleted = false,
): Promise<Owners> {
  const operator = await session.operator();
  const applies = commit === undefined ? [] : await listLastApplies(operator, idOf(commit));
  const repos = await mapParallel(applies, async (apply): Promise<AppliedRepo[]> => {
    try {
      return [{ commit: apply.commit, ledger: await fetchLedger(operator, apply.ledgerSha256) }];
    } catch (error) {
      if (!(error instanceof OperatorError && error.code === "refused")) throw error;
      const name = apply.commit?.repo || "a repo";
      session.out.warn(`the documents of ${name} count as nobody's: ${error.message}`);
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
