import { DeclaredError } from "../errors.ts";
import { Findings } from "../finding.ts";
import { defaultPathBudget, lintWindowsNames, type Os } from "../lints/names.ts";
import { hasCarriageReturn } from "../lints/text.ts";
import { ExcludedProviders, type Manifest } from "../manifest/manifest.ts";
import { withTypeRules } from "../manifest/type-rules.ts";
import { keepsLayers, type Profile } from "../profile/profile.ts";
import { isDocumentType } from "../tree/document-file.ts";
import { sortPaths } from "../tree/path.ts";
import { orderedTree, type Tree, treeDigest, treeOf } from "../tree/tree.ts";
import { applyOverlay, collect } from "./collect.ts";
import { identify } from "./identify.ts";
import { inspect, inspectReplaced } from "./inspect.ts";
import { checkManifest, checkPolicy } from "./policy.ts";
import type { RenderContext, Sources } from "./source.ts";

export interface RenderInput {
  readonly profile: Profile;
  readonly manifest: Manifest;
  readonly gateway: string;
  readonly environment: string;
  readonly os: Os;
  /** Maximum path length in UTF-16 code units. Default: what the gateway's own folder leaves. */
  readonly pathBudget?: number;
  /** Tag providers that the target excludes. */
  readonly excludeTagProviders?: readonly string[];
  /** Files below `gateways/<gateway>/`. */
  readonly tree: Tree;
}

/** The files that the live system should hold. */
export interface Rendered {
  /** The effective view: base with overlay, by path in the collection. */
  readonly tree: Tree;
  /** Base and overlay, if the profile keeps layers separate; otherwise all in `environment`. */
  readonly layers: { readonly core: Tree; readonly environment: Tree };
  /** Keys of resources that got a uuid, in byte order. */
  readonly uuidsMinted: readonly string[];
  /** JSON files passed through unchanged because they are not in the gateway's layout. Sorted. */
  readonly opaque: readonly string[];
  /** Maps each rendered `<layer>/<path>` to its source path in the gateway's folder. */
  readonly sources: ReadonlyMap<string, string>;
  /** Digest of what is written: of the effective view, or of both layers as `<layer>/<path>`. */
  readonly renderSha256: string;
}

/** A validated layer, or the validated merge of both layers. */
interface View {
  readonly sources: Sources;
  readonly minted: readonly string[];
  readonly opaque: readonly string[];
}

/**
 * Renders a declared tree. Throws DeclaredError `deploy_tree_invalid` with all findings. If two
 * sources map to the same path, the later stages cannot run and their findings are missing.
 */
export function render(input: RenderInput): Rendered {
  const context = contextOf(input);
  const collected = collect(input.tree, context);
  if (collected.collides) failIfAny(context);
  checkManifest(context);
  const rendered = keepsLayers(input.profile)
    ? renderLayers(
        validateLayer(collected.base, context),
        validateLayer(collected.overlay, context),
      )
    : renderMerged(collected, context);
  failIfAny(context);
  return rendered;
}

function contextOf(input: RenderInput): RenderContext {
  const { manifest, gateway, environment, os } = input;
  const profile = withTypeRules(input.profile, manifest);
  return {
    profile,
    manifest,
    gateway,
    environment,
    os,
    pathBudget: input.pathBudget ?? defaultPathBudget(profile.windowsFolder, environment),
    excluded: new ExcludedProviders(profile, manifest, input.excludeTagProviders),
    findings: new Findings(),
  };
}

function failIfAny({ findings }: RenderContext): void {
  if (findings.isEmpty) return;
  const all = findings.sorted();
  const files = new Set(all.map(({ path }) => path)).size;
  const message = `the tree can't be rendered: ${all.length} ${all.length === 1 ? "finding" : "findings"} in ${files} ${files === 1 ? "file" : "files"}`;
  throw new DeclaredError("deploy_tree_invalid", message, all);
}

function validateLayer(sources: Sources, context: RenderContext): View {
  checkPolicy(sources, context);
  const inspection = inspect(sources, context);
  const identified = identify(sources, inspection, context);
  const files = [...identified.sources.values()];
  if (context.os === "windows") lintWindowsNames(files, context.pathBudget, context.findings);
  for (const { source, path, content } of files) {
    if (!isDocumentType(context.profile, path) && hasCarriageReturn(path, content)) {
      const message = "the file contains a carriage return; use LF line endings";
      context.findings.add(source, "carriage-return", message);
    }
  }
  return { sources: identified.sources, minted: identified.minted, opaque: inspection.opaque };
}

function renderMerged(
  collected: { readonly base: Sources; readonly overlay: Sources },
  context: RenderContext,
): Rendered {
  const merged = applyOverlay(collected);
  inspectReplaced(collected.base, merged, context);
  const view = validateLayer(merged, context);
  const tree = treeOfView(view);
  return {
    tree,
    layers: { core: new Map(), environment: tree },
    uuidsMinted: view.minted,
    opaque: view.opaque,
    sources: sourcesOf("environment", view),
    renderSha256: treeDigest(tree),
  };
}

function renderLayers(base: View, overlay: View): Rendered {
  return {
    ...layeredRender({ core: treeOfView(base), environment: treeOfView(overlay) }),
    uuidsMinted: sortPaths([...base.minted, ...overlay.minted]),
    opaque: sortPaths([...new Set([...base.opaque, ...overlay.opaque])]),
    sources: new Map([...sourcesOf("core", base), ...sourcesOf("environment", overlay)]),
  };
}

/** Returns what follows from the files of a render that keeps its layers separate. */
export function layeredRender(
  layers: Rendered["layers"],
): Pick<Rendered, "tree" | "layers" | "renderSha256"> {
  const { core, environment } = layers;
  return {
    tree: environment.size === 0 ? core : orderedTree(new Map([...core, ...environment])),
    layers,
    renderSha256: treeDigest(layeredTree(layers)),
  };
}

/** Both layers in one tree, by `<layer>/<path>`. */
export function layeredTree({ core, environment }: Rendered["layers"]): Tree {
  return treeOf([
    ...[...core].map(([path, content]) => [`core/${path}`, content] as const),
    ...[...environment].map(([path, content]) => [`environment/${path}`, content] as const),
  ]);
}

function treeOfView({ sources }: View): Tree {
  return new Map([...sources].map(([path, { content }]) => [path, content]));
}

function sourcesOf(layer: string, { sources }: View): Map<string, string> {
  return new Map([...sources].map(([path, { source }]) => [`${layer}/${path}`, source]));
}
