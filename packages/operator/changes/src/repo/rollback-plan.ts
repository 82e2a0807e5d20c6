/** Decides which files a rollback restores, and whose they are. */
import { OperatorError } from "@ringwall/basics";
import {
  type ConfigTree,
  commitsNewestFirst,
  count,
  findCommit,
  idOf,
  type LiveTree,
  type Operator,
  readConfigTree,
} from "@ringwall/client";
import {
  type Content,
  EMPTY_TREE,
  type Layer,
  type LiveTrees,
  layeredTree,
  type Owner,
  orderedTree,
  ownerText,
  type Plan,
  plan,
  RINGWALL,
  type Tree,
} from "@ringwall/declared";
import { documentText } from "@ringwall/policy";
import { type CommitSummary, OWN_AUTHOR } from "@ringwall/wire";
import type { ChangeContext } from "../context.ts";
import { readOwners } from "../owners/applied-repos.ts";
import { Authority, foreignError, ownerFlags } from "../owners/authority.ts";
import { changedPaths, filterTrees, splitKey } from "../owners/file-keys.ts";
import { contentsByDigest } from "./declared-repo.ts";
import { grantsToLeave, withoutGrants } from "./grant-view.ts";
import { sequenceOf } from "./last-apply.ts";
import { commitName, readCommit } from "./live-snapshot.ts";

/** What a rollback goes back to. */
export interface RollbackTarget {
  /** The commit whose files are restored. Undefined if the first commit is undone. */
  readonly to: CommitSummary | undefined;
  /** If set, only the files that this commit changed are restored. */
  readonly undone?: CommitSummary;
  /** The one commit that is taken back, unless `--to` names the target. Only its grants are undone. */
  readonly own?: CommitSummary;
  /** The name of `to`. */
  readonly name: string;
  readonly message: string;
}

/** A planned rollback. */
export interface RollbackPlan {
  readonly base: LiveTree;
  /** The name of the head. */
  readonly live: string;
  readonly title: string;
  readonly plan: Plan;
  /** The paths that differ from the target too, but that `--owner` leaves out. */
  readonly left: readonly string[];
  /** The paths of the grants that differ from the target too, but stay as they are. */
  readonly grants: readonly string[];
  /** Set if the plan changes another owner's documents. */
  readonly refusal: OperatorError | undefined;
}

/** Reads `--to` and `--commit`. Without either, the last commit is taken back. */
export async function findRollbackTarget(
  operator: Operator,
  options: { readonly to?: string; readonly commit?: string },
): Promise<RollbackTarget> {
  if (options.commit !== undefined) {
    const { commit, parent } = await findCommit(operator, options.commit);
    const name = parent === undefined ? "the start" : commitName(parent);
    return { to: parent, undone: commit, own: commit, name, message: `undo ${commitName(commit)}` };
  }
  const { to, ...last } =
    options.to === undefined
      ? await findLast(operator)
      : { to: (await findCommit(operator, options.to)).commit };
  return { ...last, to, name: commitName(to), message: `roll back to ${commitName(to)}` };
}

/** Returns the last commit and its parent. One that only records a deadline has nothing to take back. */
async function findLast(operator: Operator): Promise<{ own: CommitSummary; to: CommitSummary }> {
  let own: CommitSummary | undefined;
  for await (const commit of commitsNewestFirst(operator)) {
    if (own !== undefined) return { own, to: commit };
    if (!commit.isAboutDeadlines || commit.author !== OWN_AUTHOR) own = commit;
  }
  throw new OperatorError("usage", "there is no commit before this one", {
    hint: "`ringwall history` lists them",
  });
}

/** Plans the return to a target. With `named`, only those owners' documents return. */
export async function planRollback(
  context: ChangeContext,
  target: RollbackTarget,
  named: readonly string[] | undefined,
): Promise<RollbackPlan> {
  const operator = await context.operator();
  const { to, undone, own } = target;
  const head = await readConfigTree(operator);
  const older = to && (await readConfigTree(operator, idOf(to)));
  const former = older?.files ?? [];
  const changedSince = changedPaths(former, head.files);
  // There can be many grants, and those that are the same in both commits need not be read.
  const others = await withoutGrants(operator, head.files);
  const wanted = new Set([...others.map(({ path }) => path), ...changedSince]);
  const read = (config: ConfigTree, known: ReadonlyMap<string, Content>) =>
    readCommit(
      context,
      { ...config, files: config.files.filter(({ path }) => wanted.has(path)) },
      known,
    );
  const now = await read(head, new Map());
  const then = older && (await read(older, contentsByDigest(now.live.core, now.live.environment)));
  const written = own && (await readConfigTree(operator, idOf(own))).files;
  const ownPaths = written ? changedPaths(former, written) : new Set<string>();
  const changed = [...changedSince].filter((path) => undone === undefined || ownPaths.has(path));
  const formerTrees = then?.live ?? { core: EMPTY_TREE, environment: EMPTY_TREE };
  const grants = grantsToLeave(now.live, formerTrees, ownPaths);
  const differing = changed.filter((path) => !grants.has(path));
  // A grant that comes or goes after the preview must not change the plan's digest.
  const present = filterTrees(now.live, (key) => !grants.has(splitKey(key).path));

  const owners = await readOwners(context, head.commit, true);
  const formerOwners = await readOwners(context, to);
  const live = new Set(head.files.map(({ path }) => path));
  // Stored commits that name no repo leave a deleted document without a last owner.
  const ownerOf = (path: string): Owner | undefined =>
    owners.lastOwnerOf(path) ?? (live.has(path) ? undefined : formerOwners.ownerOf(path));
  const authority = new Authority(owners, { signer: context.access().signer, named });
  checkNames(named, [...owners.all(), ...formerOwners.all()]);
  const paths = new Set(differing.filter((path) => !named || authority.names(ownerOf(path))));
  if (undone && written) {
    checkUnchanged(
      undone,
      [...changedPaths(written, head.files)].filter((it) => paths.has(it)),
    );
  }

  const restored = plan({
    profile: RINGWALL,
    desired: withFiles(present, formerTrees, paths),
    live: present,
    ledger: { files: [...layeredTree(present).keys()] },
  });
  const foreign = authority.withoutNamed(authority.findForeign(paths, ownerOf));
  const whose = named === undefined ? "" : `, for ${named.join(", ")}`;
  return {
    base: { head: head.commit, environment: head.environment, files: head.files },
    live: now.name,
    title: undone
      ? `from ${now.name}, without ${commitName(undone)} "${undone.message}"${whose}`
      : `from ${now.name} back to ${target.name} "${to?.message}"${whose}`,
    plan: restored,
    left: differing.filter((path) => !paths.has(path)).sort(),
    grants: changed.filter((path) => grants.has(path)).sort(),
    refusal: foreignError(foreign, ownerHint(authority.own, target)),
  };
}

/** Says how to roll back only one's own documents. */
export function ownerHint(own: readonly Owner[], { undone }: RollbackTarget): string {
  const flags = own.length === 0 ? "--owner NAME" : ownerFlags(own.map((owner) => ({ owner })));
  const alone = undone === undefined ? ", and --commit N undoes one commit alone" : "";
  return `${flags} restores only your documents${alone}`;
}

/** A mistyped name would otherwise restore nothing, and succeed. */
function checkNames(named: readonly string[] = [], owners: readonly Owner[]): void {
  const known = new Set([...owners.map(({ name }) => name), ownerText(undefined)]);
  const unknown = named.find((name) => !known.has(name));
  if (unknown === undefined) return;
  throw new OperatorError("usage", `there is no owner ${unknown}`, {
    hint: `the owners are ${[...known].join(", ")}`,
  });
}

function checkUnchanged(undone: CommitSummary, rewritten: readonly string[]): void {
  if (rewritten.length === 0) return;
  const paths = rewritten.toSorted();
  const sequence = sequenceOf(undone);
  throw new OperatorError(
    "refused",
    `later commits have changed ${count(paths.length, "document")} of commit ${sequence}; nothing was restored`,
    {
      lines: paths.map(documentText),
      hint: "undo those commits first, or use --to with --owner to undo them too",
      data: { rewritten: paths },
    },
  );
}

/** Returns `live` with both layers of some documents taken from `other`. */
function withFiles(live: LiveTrees, other: LiveTrees, paths: ReadonlySet<string>): LiveTrees {
  const merged = (layer: Layer): Tree => {
    const kept = [...live[layer]].filter(([path]) => !paths.has(path));
    const taken = [...other[layer]].filter(([path]) => paths.has(path));
    return orderedTree(new Map([...kept, ...taken]));
  };
  return { core: merged("core"), environment: merged("environment") };
}
