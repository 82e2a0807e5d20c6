/**
 * Later commits can depend on the commit that is rolled back, if they repaired a damaged head or 0.8.0
 * stored them. A rollback that waited for them would keep every update from the hosts that lack that
 * commit, so it takes back as much as stays valid. The rollback guard refuses all other such commits.
 */
import type { Task } from "@ringwall/actor";
import { readPath } from "@ringwall/policy";
import type { CommitEntry, FileEntry, LiveTree } from "@ringwall/streams";
import type { TreeDraft } from "../quarantine/tree-draft.ts";

/** Bounds the time for which other commits wait. The steps that are not tried by then are left out. */
const MAX_VALIDATIONS = 256;

/** Writes a file, or deletes it if there is none. */
type Step = readonly [key: string, file: FileEntry | undefined];

/** The commits so far, and the tree that they result in. */
export interface History {
  readonly commits: readonly Pick<CommitEntry, "sequence" | "change">[];
  readonly tree: LiveTree;
}

/** What a rollback does differently from restoring its commit's files. */
export interface RollbackFit {
  /** Keys of the commit's files that stay, because later commits depend on them. */
  readonly needed: readonly string[];
  /** Keys of the files that later commits deleted, and that the restored files depend on. */
  readonly recreated: readonly string[];
}

/**
 * Changes the draft of the rollback of `commit` so that it is valid, without bringing back the paths
 * in `foreign`. Throws ApiFailure and EffectFailed.
 */
export function* fitRollback(
  log: History,
  commit: CommitEntry,
  draft: TreeDraft,
  foreign: ReadonlySet<string>,
): Task<RollbackFit> {
  if (yield* draft.isValid()) return { needed: [], recreated: [] };
  const { puts, deletes } = draft.change;
  const deleted = deletedDefinitions(log, commit);
  for (const [key, { path }] of deleted) if (foreign.has(path)) deleted.delete(key);
  // Definitions come first and go last, so that most steps are valid in this order.
  const rank = ([key, file]: Step) => (isDefinition(key) ? (file ? 0 : 3) : file ? 2 : 1);
  const own = [...puts.map((file): Step => [file.key, file]), ...deletes.map(deletion)];
  const steps = [
    ...own.toSorted((a, b) => rank(a) - rank(b)),
    ...Array.from(deleted.keys(), deletion),
  ];
  let taken: readonly Step[] = [...deleted];
  draft.reset(taken);
  if (!(yield* draft.isValid())) taken = [];
  let validations = 0;
  /** Takes the steps that keep the tree valid, by bisection, and returns the others. */
  function* take(some: readonly Step[]): Task<readonly Step[]> {
    validations += 1;
    if (some.length === 0 || validations > MAX_VALIDATIONS) return some;
    draft.reset([...taken, ...some]);
    if (yield* draft.isValid()) {
      taken = [...taken, ...some];
      return [];
    }
    if (some.length === 1) return some;
    const middle = some.length >> 1;
    return [...(yield* take(some.slice(0, middle))), ...(yield* take(some.slice(middle)))];
  }
  let rest: readonly Step[] = steps;
  for (let before = Number.POSITIVE_INFINITY; rest.length < before;) {
    before = rest.length;
    rest = yield* take(rest);
  }
  draft.reset(taken);
  const keys = rest.map(([key]) => key);
  return {
    needed: keys.filter((key) => !deleted.has(key)),
    recreated: keys.filter((key) => deleted.has(key)),
  };
}

function deletion(key: string): Step {
  return [key, undefined];
}

/** True for a Service or an AddressGroup, which allows nothing by itself. */
function isDefinition(key: string): boolean {
  const kind = readPath(key.slice(key.indexOf("/") + 1))?.kind;
  return kind === "Service" || kind === "AddressGroup";
}

/** Returns the definitions that later commits deleted, as they were before `commit`. */
function deletedDefinitions(log: History, commit: CommitEntry): Map<string, FileEntry> {
  const later = log.commits.filter(({ sequence }) => sequence > commit.sequence);
  const keys = new Set(later.flatMap(({ change }) => change.deletes).filter(isDefinition));
  const files = new Map<string, FileEntry>();
  for (const { change } of log.commits.filter(({ sequence }) => sequence < commit.sequence)) {
    for (const file of change.puts) if (keys.has(file.key)) files.set(file.key, file);
    for (const key of change.deletes) files.delete(key);
  }
  for (const key of keys) if (log.tree.get(key) !== undefined) files.delete(key);
  return files;
}
