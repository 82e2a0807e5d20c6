/** The declared repos that share a control plane. Each owns the documents that it applied. */
import { OperatorError } from "@ringwall/basics";
import {
  type ConfigTree,
  commitsNewestFirst,
  idOf,
  listLastApplies,
  mapParallel,
  type Operator,
  readConfigTree,
  readTexts,
} from "@ringwall/client";
import type { Ledger, LiveTrees, Target } from "@ringwall/declared";
import type { TreeFile } from "@ringwall/policy";
import { type CommitSummary, toHex } from "@ringwall/wire";
import type { Checkout } from "../input/checkout.ts";
import { effectiveContent, fileAt, indexDigests, splitKey } from "./file-keys.ts";
import { fetchLedger, runIdAfter } from "./live-snapshot.ts";

/** A repo's last apply. The repo's name is the ledger's `gateway`. */
export interface AppliedRepo {
  readonly ledger: Ledger;
  /** Undefined if the history is not available, as in a snapshot from an older release. */
  readonly commit: CommitSummary | undefined;
  /** True if the control plane knows only its latest ledger, and so cannot have a second repo. */
  readonly isOnlyPossible?: boolean;
}

/** The applied repos, from the view of one. */
export interface Ownership {
  /** Undefined before the repo's first apply. After a rename, the ledger has the former name. */
  readonly own: AppliedRepo | undefined;
  readonly others: readonly AppliedRepo[];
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

/** What identifies a repo on this machine. */
export interface LocalRepo {
  readonly root: string;
  readonly target: Target;
  readonly declared: LiveTrees;
  readonly checkout: Checkout | undefined;
}

/**
 * Finds the local repo among the applied ones, by its name or else as a renamed one. Throws
 * OperatorError `refused` if it would be a second repo, and the control plane is too old for that.
 */
export async function readOwnership(
  operator: Operator,
  config: ConfigTree,
  local: LocalRepo,
): Promise<Ownership> {
  const repos = await readLiveRepos(operator, config);
  const { gateway } = local.target;
  let own = repos.find(({ ledger }) => ledger.gateway === gateway);
  for (const each of repos) {
    if (own === undefined && (await isFormerName(operator, each, local))) own = each;
  }
  const others = repos.filter((each) => each !== own);
  const only = others.find(({ isOnlyPossible }) => isOnlyPossible);
  if (only === undefined) return { own, others };
  throw new OperatorError(
    "refused",
    `the live configuration was applied for gateway "${only.ledger.gateway}", not for "${gateway}"`,
    { hint: "a second repo needs a version-keeper and a snapshot of 0.7.0 or later" },
  );
}

/**
 * True if Git shows that this target had the applied repo's name, or if the local repo declares all
 * its documents unchanged. Either way, no other team's document changes hands unnoticed.
 */
async function isFormerName(
  operator: Operator,
  { ledger, commit }: AppliedRepo,
  { root, target, declared, checkout }: LocalRepo,
): Promise<boolean> {
  if (commit === undefined) return false;
  if (await checkout?.hadGateway(commit.revision, root, target.environment, ledger.gateway)) {
    return true;
  }
  const { files } = ledger;
  if (files.length === 0 || !files.every((key) => fileAt(declared, key))) return false;
  const applied = indexDigests((await readConfigTree(operator, idOf(commit))).files);
  return files.every((key) => fileAt(declared, key)?.sha256 === applied.get(key));
}

/** The documents that other repos own. */
export class OtherRepos {
  readonly #keys: ReadonlySet<string>;
  readonly #owners = new Map<string, string>();

  constructor(others: readonly AppliedRepo[]) {
    this.#keys = new Set(others.flatMap(({ ledger }) => ledger.files));
    for (const { ledger } of others) {
      for (const key of ledger.files) this.#owners.set(splitKey(key).path, ledger.gateway);
    }
  }

  /** Returns a repo that has applied the document, in either layer. */
  ownerOf(key: string): string | undefined {
    return this.#owners.get(splitKey(key).path);
  }

  /** True if a live file is another repo's concern alone, given what the local repo declares. */
  isForeign(key: string, declared: LiveTrees): boolean {
    if (this.ownerOf(key) === undefined || fileAt(declared, key) !== undefined) return false;
    return this.#keys.has(key) || effectiveContent(declared, splitKey(key).path) === undefined;
  }
}

/** Reads the live documents of all repos but one, apart from their connection tests. */
export async function readOtherReposFiles(
  operator: Operator,
  gateway: string,
  declared: LiveTrees,
): Promise<TreeFile[]> {
  const config = await readConfigTree(operator);
  const repos = await readLiveRepos(operator, config);
  const others = new OtherRepos(repos.filter(({ ledger }) => ledger.gateway !== gateway));
  const files = config.files.filter(
    ({ layer, path }) =>
      !path.startsWith("tests/") && others.isForeign(`${layer}/${path}`, declared),
  );
  return readTexts(operator, files);
}
