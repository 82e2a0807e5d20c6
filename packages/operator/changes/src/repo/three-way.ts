/**
 * Compares a repo with its last apply and with the live configuration. Live content that Git never
 * had is drift, however it got there. `plan`, `apply`, `pull --drift` and `verify` all decide by this.
 */
import {
  type Content,
  inScope,
  type LiveTrees,
  layeredTree,
  type Plan,
  plan,
  pull,
  type Scoped,
  withDigest,
} from "@ringwall/declared";
import type { Checkout } from "../git/checkout.ts";
import {
  type Digests,
  effectiveContent,
  fileAt,
  filterTrees,
  splitKey,
} from "../owners/file-keys.ts";
import type { DeclaredRepo } from "./declared-repo.ts";
import { asOperatorError } from "./failure.ts";
import type { Baseline, LastApply } from "./last-apply.ts";
import { isForeign, type Ownership } from "./ownership.ts";
import { isSameUnit, setQuarantinesAside } from "./quarantine-view.ts";

/** The three sides, and what says where their contents came from. */
export interface ThreeWayInput extends Ownership {
  readonly repo: DeclaredRepo;
  readonly live: LiveTrees;
  readonly lastApply: LastApply | undefined;
  /** Takes the place of the last apply's files. */
  readonly base: Baseline | undefined;
  readonly checkout: Checkout | undefined;
  /** True to delete the documents that no repo declares. */
  readonly prune: boolean;
  /** Returns those among some undeclared files that are another team's business. */
  readonly findOutOfReach: (keys: readonly string[]) => readonly string[];
}

/** The result of the comparison. Files are named by their keys. */
export interface ThreeWay {
  readonly plan: Plan;
  /** The live files that the repo manages, without quarantines and other owners' documents. */
  readonly scope: Scoped;
  /** The contents that Git and live last had in common. */
  readonly base: Digests;
  /** The workloads whose quarantines were left out. */
  readonly quarantined: readonly string[];
  /** The files that only `prune` deletes. */
  readonly pruned: readonly string[];
}

/** Plans the apply of a repo to a control plane, and finds the drift. */
export async function compareThreeWays(input: ThreeWayInput): Promise<ThreeWay> {
  const { repo, own, lastApply, authority } = input;
  const { profile, manifest } = repo;
  const desired = repo.rendered.layers;
  const listed = new Set(own?.ledger.files);
  const { live, quarantined } = setQuarantinesAside(
    filterTrees(input.live, (key) => !isForeign(authority, desired, splitKey(key).path)),
    desired,
    listed,
  );
  const scope = inScope(live, { profile, manifest });
  const liveFiles = layeredTree(scope.live);
  const keys = [...new Set([...liveFiles.keys(), ...layeredTree(desired).keys()])];
  const base = new Map((input.base ?? lastApply)?.files ?? firstBase(input, scope.live, listed));
  const owned = new Set([...listed, ...(lastApply?.formerlyOwned ?? [])]);
  const settle = (key: string) => {
    const digest = liveFiles.get(key)?.sha256;
    if (digest === undefined) base.delete(key);
    else base.set(key, digest);
  };
  const differs = (key: string) =>
    ![base.get(key), fileAt(desired, key)?.sha256].includes(liveFiles.get(key)?.sha256);

  const isKnownToGit = knownToGit(input, scope.live);
  for (const key of keys.filter(differs)) {
    if (!(await isKnownToGit(key))) continue;
    settle(key);
    owned.add(key);
  }

  const isContested = (key: string): boolean => {
    const owner = authority.otherOwnerOf(splitKey(key).path);
    return owner !== undefined && !authority.names(owner);
  };
  const undeclared = [...liveFiles.keys()].filter(
    (key) => !fileAt(desired, key) && !listed.has(key) && differs(key) && !isContested(key),
  );
  const unmanaged = new Set([
    ...(await findUndeclarable(repo, scope.live, undeclared)),
    ...input.findOutOfReach(undeclared),
  ]);
  const pruned = input.prune ? undeclared.filter((key) => !unmanaged.has(key)) : [];
  for (const key of [...unmanaged, ...pruned]) settle(key);
  for (const key of unmanaged) owned.delete(key);
  // Declaring another owner's document is refused. As drift, it would be offered for pulling or pruning.
  for (const key of keys.filter(isContested)) settle(key);

  const ledger = { files: [...owned, ...pruned] };
  const made = plan({ profile, desired, live: scope.live, ledger, base });
  return { plan: withHiddenDrift(made, scope.live), scope, base, quarantined, pruned };
}

/** The first repo takes over the documents that it declares. For a later one, they are drift. */
function firstBase(
  { repo, others }: ThreeWayInput,
  live: LiveTrees,
  listed: ReadonlySet<string>,
): [string, string][] {
  const isTaken = (key: string) =>
    listed.has(key) || (fileAt(repo.rendered.layers, key) !== undefined && others.length === 0);
  return [...layeredTree(live)].flatMap(([key, { sha256 }]) =>
    isTaken(key) ? [[key, sha256]] : [],
  );
}

/** Returns a test for a live file that differs from both other sides, and is still no drift. */
function knownToGit(input: ThreeWayInput, live: LiveTrees): (key: string) => Promise<boolean> {
  const { repo, lastApply, checkout, own } = input;
  const baseline = input.base ?? lastApply;
  const desired = repo.rendered.layers;
  // Older revisions do not count, because a rollback or an edit may have brought their content back.
  const since = own === undefined ? undefined : (lastApply?.commit.revision ?? "");
  const history = checkout?.documentsSince(since, repo.root, repo.target);
  return async (key) => {
    const { layer, path } = splitKey(key);
    const content = fileAt(live, key);
    const running = effectiveContent(live, path);
    const isInEffect = content !== undefined && running === content;
    // `pull --drift` writes a change of the core layer into the overlay, also over a removed one.
    if (running !== undefined && (isInEffect || layer === "environment")) {
      if (withDigest(running, effectiveContent(desired, path)?.sha256)) return true;
      if (await history?.had(path, isInEffect ? undefined : layer, running.bytes)) return true;
    }
    if (!isInEffect && (await history?.had(path, layer, content?.bytes))) return true;
    const digest = baseline?.files.get(key);
    if (content !== undefined && withDigest(content, digest) !== undefined) return true;
    const wanted = fileAt(desired, key);
    const isReplaced = lastApply?.rolledBack.has(key) === true && wanted?.sha256 !== digest;
    if (!isReplaced && !path.startsWith("policy/inventory/")) return false;
    const applied = digest === undefined ? undefined : await baseline?.read(digest);
    if (digest !== undefined && applied === undefined) return false;
    if (isReplaced && !repeatsChange(content, applied, wanted)) return true;
    return isSameUnit(path, content, applied);
  };
}

/** True if `wanted` has the whole change from `live` to `applied`, which a rollback took back. */
function repeatsChange(
  live: Content | undefined,
  applied: Content | undefined,
  wanted: Content | undefined,
): boolean {
  const [before, after, now] = [countLines(live), countLines(applied), countLines(wanted)];
  return [...new Set([...before.keys(), ...after.keys()])].every((line) => {
    const [old = 0, changed = 0, current = 0] = [before, after, now].map((it) => it.get(line));
    return changed > old ? current > old : changed === old || current < old;
  });
}

/** Leaves out layout and comments, so that a change to those alone does not count as a new rule. */
function countLines(content: Content | undefined): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const line of (content?.text() ?? "").split("\n")) {
    const text = line.replace(/(^|\s)#.*/, "").replace(/[\s"']/g, "");
    if (text !== "" && !/^-?description:/.test(text)) counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  return counts;
}

/** Returns the keys of the files that `pull` would skip. */
async function findUndeclarable(
  { profile, manifest, target, folder }: DeclaredRepo,
  live: LiveTrees,
  keys: readonly string[],
): Promise<string[]> {
  if (keys.length === 0) return [];
  const chosen = new Set(keys);
  const only = filterTrees(live, (key) => chosen.has(key));
  const { rendered } = await asOperatorError(folder, () =>
    pull({ ...target, profile, manifest, live: only }),
  );
  return keys.filter((key) => fileAt(rendered.layers, key) === undefined);
}

/** A new overlay ends the effect of a live change in the core layer, without writing that file. */
function withHiddenDrift(made: Plan, live: LiveTrees): Plan {
  const hidden = new Set(
    made.puts.flatMap(({ layer, path }) =>
      layer === "environment" && !live.environment.has(path) ? [`core/${path}`] : [],
    ),
  );
  const drift = made.drift.map((each) =>
    hidden.has(each.path) ? { ...each, overwritten: true } : each,
  );
  return { ...made, drift };
}
