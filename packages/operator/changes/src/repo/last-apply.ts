import { OperatorError } from "@ringwall/basics";
import { commitsNewestFirst, getBlob, idOf, type Operator, readConfigTree } from "@ringwall/client";
import { Content, type LiveTrees } from "@ringwall/declared";
import { readPath } from "@ringwall/policy";
import { type CommitSummary, fromHex } from "@ringwall/wire";
import { type AppliedRepo, readAppliedRepos } from "../owners/applied-repos.ts";
import { type Digests, fileAt, indexDigests, splitKey } from "../owners/file-keys.ts";
import { contentsByDigest } from "./declared-repo.ts";
import type { LiveSnapshot } from "./live-snapshot.ts";
import { asDeclared } from "./quarantine-view.ts";

/** What a repo declared when it was last applied. */
export interface Baseline {
  readonly files: Digests;
  readonly read: (sha256: string) => Promise<Content | undefined>;
}

/** A repo's last apply, and what has happened since. */
export interface LastApply extends Baseline {
  readonly commit: CommitSummary;
  /** Later commits, newest first, without those about grants and deadlines. */
  readonly since: readonly CommitSummary[];
  /** Keys of the files that are as a later rollback left them. */
  readonly rolledBack: ReadonlySet<string>;
  /** Those among them that the repo declared at the commit which was restored. */
  readonly formerlyOwned: readonly string[];
  /** Keys of the files that are still as the apply left them, although this branch never had that. */
  readonly offBranch?: ReadonlySet<string>;
}

/** Returns a commit's number. */
export function sequenceOf(commit: CommitSummary): bigint {
  return commit.inputs?.configSequence ?? 0n;
}

/** Reads a repo's last apply. `declared` is what the repo has now. */
export async function readLastApply(
  operator: Operator,
  own: AppliedRepo | undefined,
  reading: LiveSnapshot,
  declared: LiveTrees,
): Promise<LastApply | undefined> {
  const head = reading.config?.commit;
  const live = indexDigests(reading.config?.files ?? []);
  if (own?.commit === undefined || head === undefined) return undefined;
  const { commit, ledger } = own;
  const since: CommitSummary[] = [];
  for await (const each of commitsNewestFirst(operator)) {
    if (sequenceOf(each) <= sequenceOf(commit)) break;
    if (sequenceOf(each) <= sequenceOf(head)) since.push(each);
  }
  const digestsAt = async (each: CommitSummary) =>
    indexDigests((await readConfigTree(operator, idOf(each))).files);
  const applied = since.length === 0 ? live : await digestsAt(commit);
  const rolledBack = new Set<string>();
  const formerlyOwned: string[] = [];
  for (const [index, each] of since.entries()) {
    if (!each.isRollback) continue;
    const [after, before] = [await digestsAt(each), await digestsAt(since[index + 1] ?? commit)];
    const keys = [...new Set([...after.keys(), ...before.keys()])].filter(
      (key) => after.get(key) !== before.get(key) && after.get(key) === live.get(key),
    );
    for (const key of keys) rolledBack.add(key);
    const repos = each.restores.length === 0 ? [] : await readAppliedRepos(operator, each.restores);
    const then = new Set(repos.find((it) => it.ledger.gateway === ledger.gateway)?.ledger.files);
    for (const key of keys) if (then.has(key)) formerlyOwned.push(key);
  }
  // The commit's tree also has what was made live before it, which Git never had.
  const listed = new Set(ledger.files);
  const files = new Map([...applied].filter(([key]) => listed.has(key)));
  const contents = contentsByDigest(reading.live.core, reading.live.environment);
  const read = async (sha256: string) => contents.get(sha256) ?? fetchContent(operator, sha256);
  // It also has the marks and the layout that a quarantine gave to Inventories.
  for (const [key, digest] of files) {
    const { path } = splitKey(key);
    const wanted = fileAt(declared, key);
    if (wanted?.sha256 === digest || readPath(path)?.kind !== "Inventory") continue;
    const stored = await read(digest);
    const content = stored && asDeclared(path, stored, wanted);
    if (content === undefined) continue;
    contents.set(content.sha256, content);
    files.set(key, content.sha256);
  }
  const shown = since.filter(({ isAboutDeadlines }) => !isAboutDeadlines);
  return { commit, since: shown, rolledBack, formerlyOwned, files, read };
}

/** A snapshot has only some contents. A missing blob is the only refusal of the call. */
async function fetchContent(operator: Operator, sha256: string): Promise<Content | undefined> {
  try {
    return new Content(await getBlob(operator, fromHex(sha256)));
  } catch (error) {
    if (error instanceof OperatorError && error.code === "refused") return undefined;
    throw error;
  }
}
