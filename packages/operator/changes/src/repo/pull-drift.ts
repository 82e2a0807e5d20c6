/** Decides what `pull --drift` writes: only what changed live, and only for one environment. */
import { idOf, type Operator, readConfigTree } from "@ringwall/client";
import { type Content, keepLocalForms, orderedTree, repoPath, type Tree } from "@ringwall/declared";
import {
  type Digests,
  effectiveContent,
  effectiveDigest,
  fileAt,
  indexDigests,
  splitKey,
} from "../owners/file-keys.ts";
import type { PlanResult } from "./make-plan.ts";

/** A live change that a person must merge. */
export interface DriftConflict {
  /** The live file, as `<layer>/<path>`. */
  readonly path: string;
  readonly reason: "changed-in-git" | "shared-with-other-environments";
}

/** The gateway's folder with the live changes, and those that were left out. */
export interface PulledDrift {
  readonly tree: Tree;
  readonly conflicts: readonly DriftConflict[];
  /** Keys of the base's files that a new copy in the overlay hides. */
  readonly hides: readonly string[];
}

/** This many commits are searched for a version that the repo has already pulled. */
const COMMITS_SEARCHED = 50;

/** Writes a plan's drift into its repo's tree. `isShared` says that other environments use the base. */
export async function pullDrift(
  operator: Operator,
  planned: PlanResult,
  isShared: boolean,
): Promise<PulledDrift> {
  const { repo, plan, scope } = planned;
  const { profile, rendered, target } = repo;
  const files = new Map(repo.tree);
  const conflicts: DriftConflict[] = [];
  const hides = new Set<string>();
  const put = (key: string, content: Content | undefined) => {
    const { layer, path } = splitKey(key);
    const isNewOverlay = layer === "environment" && content && !fileAt(rendered.layers, key);
    if (isNewOverlay && rendered.layers.core.has(path)) hides.add(`core/${path}`);
    const overlay = layer === "core" ? "" : `modes/${target.environment}/`;
    files.delete(rendered.sources.get(key) ?? "");
    if (content === undefined) return;
    const pulled = new Map([[`${overlay}${repoPath(profile, path)}`, content]]);
    const source = rendered.sources.get(key) ?? "";
    const local = new Map([...repo.tree].filter(([name]) => name === source));
    for (const [name, kept] of keepLocalForms(profile, pulled, local)) files.set(name, kept);
  };
  const findConflict = conflictFinder(operator, planned, isShared);
  const keys: string[] = [];
  for (const { path: key } of plan.drift) {
    const reason = await findConflict(key);
    if (reason === undefined) keys.push(key);
    else conflicts.push({ path: key, reason });
  }
  const inLayer = (layer: string) => keys.filter((key) => splitKey(key).layer === layer);
  // Overlays come first, because a change of the core layer may take a removed one's place.
  for (const key of inLayer("environment")) put(key, fileAt(scope.live, key));
  for (const key of inLayer("core")) {
    put(isShared ? `environment/${splitKey(key).path}` : key, fileAt(scope.live, key));
  }
  return { tree: orderedTree(files), conflicts, hides: [...hides].sort() };
}

/** Returns a function that says why a file's drift can't be pulled, or undefined if it can. */
function conflictFinder(
  operator: Operator,
  planned: PlanResult,
  isShared: boolean,
): (key: string) => Promise<DriftConflict["reason"] | undefined> {
  const { repo, plan, scope } = planned;
  const drifted = new Set(plan.drift.map(({ path }) => path));
  const isMerged = mergedInGit(operator, planned);
  return async function findConflict(key: string): Promise<DriftConflict["reason"] | undefined> {
    if (await isMerged(key)) return "changed-in-git";
    const { layer, path } = splitKey(key);
    const content = fileAt(scope.live, key);
    const isInEffect = content !== undefined && effectiveContent(scope.live, path) === content;
    if (isInEffect) return undefined;
    if (layer === "core") return isShared ? "shared-with-other-environments" : undefined;
    // Removing an overlay uncovers the repo's base, which must then be what runs.
    const core = `core/${path}`;
    if (drifted.has(core)) return findConflict(core);
    const isLive = fileAt(repo.rendered.layers, core)?.sha256 === fileAt(scope.live, core)?.sha256;
    return isLive ? undefined : "changed-in-git";
  };
}

/** Returns a test for a file whose live version would take back or hide work that only Git has. */
function mergedInGit(
  operator: Operator,
  { repo, base, lastApply }: PlanResult,
): (key: string) => Promise<boolean> {
  const { layers } = repo.rendered;
  const trees = new Map<number, Digests>();
  return async (key) => {
    const { path } = splitKey(key);
    const wanted = effectiveContent(layers, path)?.sha256;
    const isUnchanged =
      fileAt(layers, key)?.sha256 === base.get(key) && wanted === effectiveDigest(base, path);
    if (isUnchanged) return false;
    if (wanted === undefined || wanted === effectiveDigest(base, path)) return true;
    // Git's version may be an earlier pull's, which the live one has replaced since.
    for (const [index, commit] of (lastApply?.since ?? []).slice(0, COMMITS_SEARCHED).entries()) {
      const digests =
        trees.get(index) ?? indexDigests((await readConfigTree(operator, idOf(commit))).files);
      trees.set(index, digests);
      if (effectiveDigest(digests, path) === wanted) return false;
    }
    return true;
  };
}
