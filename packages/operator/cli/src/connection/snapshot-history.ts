/** The part of the history that a snapshot file carries, so that `plan` finds drift, owners and stale checkouts. */
import { create } from "@bufbuild/protobuf";
import {
  type ConfigTree,
  commitsNewestFirst,
  getBlob,
  idOf,
  type LiveFile,
  listLastApplies,
  listWrittenOwners,
  mapParallel,
  type Operator,
  readConfigTree,
  wireLayer,
} from "@ringwall/client";
import { readPath } from "@ringwall/policy";
import {
  type CommitSummary,
  type EstateCommit,
  EstateCommitSchema,
  type EstateFile,
  fromHex,
  toHex,
} from "@ringwall/wire";

/** The latest commits are included whatever they did. */
const RECENT_COMMITS = 20;

/**
 * Reads the latest commits, each repo's last apply, and the rollbacks since then with the commits
 * before them and those that they restored.
 */
export async function readSnapshotHistory(
  operator: Operator,
  head: ConfigTree,
): Promise<Pick<EstateFile, "commits" | "contents" | "owners">> {
  if (head.commit === undefined) return { commits: [], contents: [], owners: [] };
  const applies = await listLastApplies(operator, idOf(head.commit));
  const lastApplies = new Set(applies.map(({ commit }) => idText(commit)));
  const chosen = await chooseCommits(operator, head.commit, lastApplies);
  const commits: EstateCommit[] = [];
  for (const summary of chosen) {
    const { files } = await readConfigTree(operator, idOf(summary));
    const differences = differencesOf(head.files, files);
    const applied = [...(await listLastApplies(operator, idOf(summary)))];
    commits.push(create(EstateCommitSchema, { summary, differences, applies: applied }));
  }
  // After an apply from another branch, drift is measured against an earlier apply. Digests are enough
  // for that, except for the Inventories that a quarantine has rewritten.
  const isCompared = (commit: CommitSummary | undefined, path: string): boolean =>
    lastApplies.has(idText(commit)) ||
    (commit?.repo !== "" && readPath(path)?.kind === "Inventory");
  const digests = commits.flatMap(({ summary, differences, applies: applied }) => [
    ...applied.map(({ ledgerSha256 }) => ledgerSha256),
    ...differences.filter(({ path }) => isCompared(summary, path)).map(({ sha256 }) => sha256),
  ]);
  const wanted = [...new Set(digests.map(toHex))].filter((digest) => digest !== "");
  const contents = await mapParallel(wanted, (it) => getBlob(operator, fromHex(it)));
  return { commits, contents, owners: await listWrittenOwners(operator, idOf(head.commit), false) };
}

function idText(commit: CommitSummary | undefined): string {
  return commit === undefined ? "" : toHex(idOf(commit));
}

async function chooseCommits(
  operator: Operator,
  head: CommitSummary,
  lastApplies: ReadonlySet<string>,
): Promise<CommitSummary[]> {
  const wanted = new Set(lastApplies);
  const pending = new Set(lastApplies);
  const chosen: CommitSummary[] = [];
  let followsRollback = false;
  for await (const commit of commitsNewestFirst(operator)) {
    const id = idText(commit);
    if (chosen.length === 0 && id !== idText(head)) continue;
    const isRollback: boolean = commit.isRollback && pending.size > 0;
    if (wanted.delete(id) || isRollback || followsRollback || chosen.length < RECENT_COMMITS) {
      chosen.push(commit);
    }
    pending.delete(id);
    if (isRollback && commit.restores.length > 0) wanted.add(toHex(commit.restores));
    followsRollback = isRollback;
    if (wanted.size === 0 && !isRollback && chosen.length >= RECENT_COMMITS) break;
  }
  return chosen;
}

function differencesOf(head: readonly LiveFile[], files: readonly LiveFile[]) {
  const keyOf = ({ layer, path }: LiveFile) => `${layer}/${path}`;
  const digests = new Map(head.map((file) => [keyOf(file), toHex(file.sha256)]));
  const present = new Set(files.map(keyOf));
  return [
    ...files.filter((file) => digests.get(keyOf(file)) !== toHex(file.sha256)),
    ...head
      .filter((file) => !present.has(keyOf(file)))
      .map((file) => ({ ...file, sha256: new Uint8Array(), size: 0 })),
  ].map((file) => ({ ...file, layer: wireLayer(file.layer), size: BigInt(file.size) }));
}
