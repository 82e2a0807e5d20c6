import { DeclaredError } from "../errors.ts";
import { type Finding, SECRET_CODES } from "../finding.ts";
import { isOneLine } from "../json/json-format.ts";
import { LIMITS } from "../limits.ts";
import type { Os } from "../lints/names.ts";
import { MANIFEST_FILE, type Manifest, writeManifest } from "../manifest/manifest.ts";
import { keepsLayers, type Profile } from "../profile/profile.ts";
import { type Rendered, render } from "../render/render.ts";
import { Content } from "../tree/content.ts";
import { collectionPath, repoPath } from "../tree/mapping.ts";
import { compareBytes, parentOf, sortPaths } from "../tree/path.ts";
import { type LiveTrees, orderedTree, type Tree } from "../tree/tree.ts";
import { keyAbove, type Unit, unitsOf } from "../tree/units.ts";
import { inferTypeClass } from "./infer-class.ts";
import { type KeptUnits, mismatches } from "./round-trip.ts";
import { generateManifest, inScope } from "./scope.ts";
import { countStockFiles, countUnits, typedFiles, type UnitCounts } from "./unit-counts.ts";

export interface PullInput {
  readonly profile: Profile;
  readonly gateway: string;
  readonly environment: string;
  readonly os: Os;
  readonly pathBudget?: number;
  readonly excludeTagProviders?: readonly string[];
  /** If undefined, a manifest is generated from the live configuration. */
  readonly manifest?: Manifest;
  /** Folders of a collection that a generated manifest leaves out. */
  readonly leaveOut?: readonly string[];
  /** A consistent snapshot of both layers. */
  readonly live: LiveTrees;
}

/** Why a unit or type was not pulled. */
export type SkipReason =
  | "embedded_secret"
  | `render_refused: ${string}`
  | "not_round_trippable"
  | "denied_type"
  | "type_without_rule";

/** A unit or type that was not pulled. An apply never touches it. */
export interface SkippedUnit {
  /** Unit key, or `module/type`. */
  readonly path: string;
  readonly reason: SkipReason;
  /** Human-readable explanation. */
  readonly detail: string;
  /** Suggested fix, if there is one. */
  readonly fix?: string;
  /** Set if only the core copy was skipped and the environment's copy was pulled. */
  readonly only?: "core";
}

/** The result of a pull. */
export interface PullResult {
  /** Files relative to the gateway's folder, including the manifest if it was generated. */
  readonly tree: Tree;
  readonly rendered: Rendered;
  readonly manifest: Manifest;
  readonly manifestIs: "kept" | "generated";
  /** In byte order of the paths. */
  readonly skipped: readonly SkippedUnit[];
  /** Live types that the existing manifest does not cover, in byte order. */
  readonly notInScope: readonly string[];
  readonly excludedProviders: readonly string[];
  readonly warnings: readonly string[];
  /** The amount pulled. `present` is the total in both layers, including excluded providers. */
  readonly taken: UnitCounts;
  readonly present: UnitCounts;
  /** Number of files pulled from each folder that ships with the live system. */
  readonly stock: ReadonlyMap<string, number>;
}

type Drops = Map<string, Omit<SkippedUnit, "path">>;

/**
 * Converts the live configuration to a declared tree, byte for byte: core files become the base and
 * environment files the overlay. Units that do not round-trip through `render` are dropped until a
 * fixed point is reached, so rendering the result reproduces the effective live copy of every
 * remaining unit. Throws DeclaredError `deploy_tree_invalid` if the findings belong to no unit, and
 * `rounds` if the pull does not converge.
 */
export function pull(input: PullInput): PullResult {
  const { profile } = input;
  const generated =
    input.manifest === undefined
      ? generateManifest(profile, input.live, input.excludeTagProviders, input.leaveOut)
      : undefined;
  const manifest = input.manifest ?? generated?.manifest;
  if (manifest === undefined) throw new DeclaredError("manifest", "the repo has no manifest file");
  const scope = inScope(input.live, { ...input, manifest });
  const skipped: SkippedUnit[] = [...(generated?.leftOut ?? [])].map(([path, reason]) => ({
    path,
    reason,
    detail: LEFT_OUT[reason],
    ...(reason === "type_without_rule" ? { fix: ruleFix(path, input.live) } : {}),
  }));
  const candidates: Candidates = {
    core: unitsOf(scope.live.core),
    environment: unitsOf(scope.live.environment),
  };
  const { rendered, tree } = fixpoint(input, manifest, candidates, skipped);
  const files = new Map(tree);
  if (generated !== undefined) {
    const text = writeManifest(profile, manifest.types, manifest.tagProviders, manifest.leaveOut);
    files.set(MANIFEST_FILE, Content.ofText(text));
  }
  return {
    tree: orderedTree(files),
    rendered,
    manifest,
    manifestIs: generated === undefined ? "kept" : "generated",
    skipped: withoutRepeats(skipped),
    notInScope: scope.notInScope.filter((name) => generated?.leftOut.has(name) !== true),
    excludedProviders: scope.excludedProviders,
    warnings: rendered.opaque
      .filter((path) => !isOneLine(rendered.tree.get(path) ?? NOTHING))
      .map((path) => `${path} is not in the gateway's JSON format; kept unchanged`),
    taken: countUnits(candidates.core, candidates.environment),
    present: countUnits(
      unitsOf(typedFiles(input.live.core)),
      unitsOf(typedFiles(input.live.environment)),
    ),
    stock: countStockFiles(profile, candidates.core, candidates.environment),
  };
}

const NOTHING = Content.ofText("");

function ruleFix(type: string, live: LiveTrees): string {
  const rule = `${type}: { class: ${inferTypeClass(type, live)} }`;
  return `to declare it, add to ${MANIFEST_FILE}: type_rules: { ${rule} }`;
}

/** Reports a unit once, even if both of its copies were skipped. */
function withoutRepeats(skipped: readonly SkippedUnit[]): SkippedUnit[] {
  const whole = new Set(skipped.filter(({ only }) => only === undefined).map(({ path }) => path));
  return skipped
    .filter(({ path, only }) => only === undefined || !whole.has(path))
    .sort((a, b) => compareBytes(a.path, b.path));
}

const LEFT_OUT = {
  denied_type: "this resource type cannot be managed from a repo",
  type_without_rule: "this resource type has no entry in the manifest's type_rules",
} as const;

interface Candidates extends KeptUnits {
  readonly core: Map<string, Unit>;
  readonly environment: Map<string, Unit>;
}

/** Renders and drops units until none is dropped. Mutates `kept` and appends to `skipped`. */
function fixpoint(
  input: PullInput,
  manifest: Manifest,
  kept: Candidates,
  skipped: SkippedUnit[],
): { rendered: Rendered; tree: Tree } {
  for (let round = 1; round <= LIMITS.pullRounds; round += 1) {
    const { tree, owners } = repoTree(input, kept);
    const outcome = attempt(input, manifest, tree);
    const drops =
      "findings" in outcome
        ? dropsOf(outcome.findings, owners, input.profile, kept)
        : mismatchDrops(input.profile, outcome.rendered, kept);
    if ("rendered" in outcome && drops.size === 0) return { rendered: outcome.rendered, tree };
    for (const [path, drop] of drops) {
      skipped.push({ path, ...drop });
      kept.core.delete(path);
      if (drop.only === undefined) kept.environment.delete(path);
    }
  }
  throw new DeclaredError(
    "rounds",
    `the pulled files still differ from the live ones after ${LIMITS.pullRounds} attempts; nothing was written`,
  );
}

function attempt(
  input: PullInput,
  manifest: Manifest,
  tree: Tree,
): { readonly rendered: Rendered } | { readonly findings: readonly Finding[] } {
  try {
    return { rendered: render({ ...input, manifest, tree }) };
  } catch (error) {
    if (error instanceof DeclaredError && error.code === "deploy_tree_invalid") {
      return { findings: error.findings };
    }
    throw error;
  }
}

/** Maps the kept files to repo paths, and records which unit owns each path. */
function repoTree({ profile, environment }: PullInput, kept: KeptUnits) {
  const files = new Map<string, Content>();
  const owners = new Map<string, string>();
  const put = (unit: Unit, prefix: string) => {
    for (const [path, content] of unit.files) {
      const place = `${prefix}${repoPath(profile, path)}`;
      files.set(place, content);
      owners.set(place, unit.key);
    }
  };
  for (const unit of kept.core.values()) put(unit, "");
  for (const unit of kept.environment.values()) put(unit, `modes/${environment}/`);
  return { tree: orderedTree(files), owners };
}

/**
 * Chooses the unit to drop for each finding: the unit that owns the file, or else the unit whose
 * folder would contain it. Throws if no finding belongs to a unit.
 */
function dropsOf(
  findings: readonly Finding[],
  owners: ReadonlyMap<string, string>,
  profile: Profile,
  kept: KeptUnits,
): Drops {
  const drops: Drops = new Map();
  const own = new Set<string>();
  for (const finding of findings) {
    const key = owners.get(finding.path) ?? unitAbove(finding.path, profile, kept);
    if (key === undefined) continue;
    if (finding.path.startsWith("modes/")) own.add(key);
    const isSecret = SECRET_CODES.has(finding.code);
    const known = drops.get(key);
    if (known !== undefined && (!isSecret || known.reason === "embedded_secret")) continue;
    drops.set(key, {
      reason: isSecret ? "embedded_secret" : `render_refused: ${finding.code}`,
      detail: `${finding.path}: ${finding.message}`,
    });
  }
  if (drops.size === 0) {
    const message =
      "the live configuration can't be stored in a repo, even if resources are skipped";
    throw new DeclaredError("deploy_tree_invalid", message, findings);
  }
  for (const [key, drop] of drops) {
    // The environment's copy is self-contained, so keep it if only the core copy has a secret.
    const isSecret = drop.reason === "embedded_secret" && !keepsLayers(profile);
    const stands = isSecret && !own.has(key) && kept.environment.has(key);
    if (stands && kept.core.has(key)) drops.set(key, { ...drop, only: "core" });
  }
  return drops;
}

/** Returns the unit whose folder contains a file generated by rendering. */
function unitAbove(path: string, profile: Profile, kept: KeptUnits): string | undefined {
  const place = collectionPath(profile, path) ?? "";
  const keys = [keyAbove(place, kept.core), keyAbove(place, kept.environment)];
  const [longest = ""] = keys.map((key) => key ?? "").sort((a, b) => b.length - a.length);
  if (longest !== "") return longest;
  const folder = `${parentOf(place)}/`;
  return [...kept.core.keys(), ...kept.environment.keys()].find((key) => key.startsWith(folder));
}

function mismatchDrops(profile: Profile, rendered: Rendered, kept: KeptUnits): Drops {
  const found = mismatches(profile, rendered, kept);
  const drops: Drops = new Map();
  for (const key of sortPaths([...found.keys()])) {
    const mismatch = found.get(key);
    if (mismatch !== undefined) drops.set(key, { reason: "not_round_trippable", ...mismatch });
  }
  return drops;
}
