/**
 * An apply from a working tree, an unmerged branch or a folder outside Git makes content live that the
 * pipeline's branch may never get. For that branch, such content is drift, as it is after `apply -f`.
 */
import { commitsNewestFirst, idOf, type Operator, readConfigTree } from "@ringwall/client";
import { layeredTree } from "@ringwall/declared";
import type { CommitSummary } from "@ringwall/wire";
import { type Checkout, isCommitted } from "../git/checkout.ts";
import { readAppliedRepos } from "../owners/applied-repos.ts";
import { type Digests, fileAt, indexDigests, splitKey } from "../owners/file-keys.ts";
import type { DeclaredRepo } from "./declared-repo.ts";
import { type LastApply, sequenceOf } from "./last-apply.ts";

/** This many of a repo's applies are searched for one from the branch. */
const APPLIES_SEARCHED = 50;

/** The checkout that is compared with a last apply. */
export interface Branch {
  readonly repo: DeclaredRepo;
  readonly checkout: Checkout;
  readonly live: Digests;
  /** The name in the credentials; empty if there are none. */
  readonly author: string;
}

/** Returns a last apply in which what the branch never had is replaced by what it last applied. */
export async function withoutOffBranchWork(
  operator: Operator,
  last: LastApply,
  branch: Branch,
): Promise<LastApply> {
  const { repo, checkout, live } = branch;
  const { revision } = last.commit;
  if (await isFromBranch(checkout, last.commit)) return last;
  // The check for a stale checkout deals with a clone that is too shallow to tell.
  if (!(await checkout.contains(revision)) && (await checkout.isShallow())) return last;
  const declared = repo.rendered.layers;
  const keys = [...new Set([...last.files.keys(), ...layeredTree(declared).keys()])].filter(
    (key) => last.files.get(key) !== fileAt(declared, key)?.sha256,
  );
  if (keys.length === 0) return last;
  const earlier = await findEarlierApply(operator, last.commit, checkout);
  const before = earlier === undefined ? new Map() : await readAppliedFiles(operator, earlier);
  const history = checkout.documentsSince(earlier?.revision, repo.root, repo.target);
  const isOwnDraft = ownDrafts(last.commit, branch);
  const files = new Map(last.files);
  const offBranch = new Set<string>();
  for (const key of keys) {
    const { layer, path } = splitKey(key);
    const digest = last.files.get(key);
    if (digest === before.get(key) || (await isOwnDraft(key))) continue;
    const content = digest === undefined ? undefined : await last.read(digest);
    const isReadable = digest === undefined || content !== undefined;
    if (isReadable && (await history?.had(path, layer, content?.bytes))) continue;
    if (before.has(key)) files.set(key, before.get(key));
    else files.delete(key);
    if (live.get(key) === digest) offBranch.add(key);
  }
  return { ...last, files, offBranch };
}

async function isFromBranch(checkout: Checkout, { revision }: CommitSummary): Promise<boolean> {
  return isCommitted(revision) && checkout.contains(revision);
}

/** Returns a test for a file that the same author applied uncommitted, and has still not committed. */
function ownDrafts(
  last: CommitSummary,
  { repo, checkout, author }: Branch,
): (key: string) => Promise<boolean> {
  const isSameAuthor = author === "" || author === last.author;
  const areDrafts = !isCommitted(last.revision) && !isCommitted(checkout.revision);
  const history = checkout.documentsSince(undefined, repo.root, repo.target);
  return async (key) => {
    const { layer, path } = splitKey(key);
    const wanted = fileAt(repo.rendered.layers, key);
    return isSameAuthor && areDrafts && !(await history?.had(path, layer, wanted?.bytes));
  };
}

async function findEarlierApply(
  operator: Operator,
  last: CommitSummary,
  checkout: Checkout,
): Promise<CommitSummary | undefined> {
  let searched = 0;
  for await (const commit of commitsNewestFirst(operator)) {
    if (sequenceOf(commit) >= sequenceOf(last) || commit.repo !== last.repo) continue;
    if (commit.repo !== "" && (await isFromBranch(checkout, commit))) return commit;
    searched += 1;
    if (searched === APPLIES_SEARCHED) break;
  }
  return undefined;
}

/** The commit's tree also has what was made live before it, and other repos' files. */
async function readAppliedFiles(operator: Operator, apply: CommitSummary): Promise<Digests> {
  const repos = await readAppliedRepos(operator, idOf(apply));
  const listed = new Set(repos.find(({ ledger }) => ledger.gateway === apply.repo)?.ledger.files);
  const { files } = await readConfigTree(operator, idOf(apply));
  return new Map([...indexDigests(files)].filter(([key]) => listed.has(key)));
}
