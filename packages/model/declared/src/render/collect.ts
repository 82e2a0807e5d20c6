import { MANIFEST_FILES } from "../manifest/manifest.ts";
import { isDocumentType, storedContent, storedPath } from "../tree/document-file.ts";
import { isIgnoredFile } from "../tree/ignored-files.ts";
import { parseRepoPath } from "../tree/mapping.ts";
import { lastOf, relPathProblem, sortPaths } from "../tree/path.ts";
import type { Tree } from "../tree/tree.ts";
import type { RenderContext, Source, Sources } from "./source.ts";

/** Both layers of a declared tree, by path in the collection. */
export interface Collected {
  readonly base: Sources;
  readonly overlay: Sources;
  /** True if two sources of one layer map to one path. */
  readonly collides: boolean;
}

const KEEP_FILE = ".gitkeep";

/** True for a `.gitkeep` file, which is neither validated nor rendered. */
export function isKeepFile(path: string): boolean {
  return lastOf(path) === KEEP_FILE && !path.split("/").slice(0, -1).some(isDotName);
}

/** True for a component that begins with a dot. */
export function isDotName(part: string): boolean {
  return part.startsWith(".");
}

/**
 * Splits a gateway's files into base and overlay and maps them to collection paths, ignoring other
 * environments' overlays. Reports paths that match no pattern, and files in one layer that map to
 * the same path.
 */
export function collect(tree: Tree, context: RenderContext): Collected {
  const { environment, findings } = context;
  const base = new Map<string, Source>();
  const overlay = new Map<string, Source>();
  let collides = false;
  for (const [source, content] of tree) {
    if (isIgnoredFile(context.profile, source)) continue;
    const problem = relPathProblem(source);
    if (problem !== undefined) {
      findings.add(source, "bad-path", `${problem}; rename it`);
      continue;
    }
    if (MANIFEST_FILES.includes(source) || isKeepFile(source)) continue;
    if (isForeign(source, environment)) continue;
    const place = parseRepoPath(context.profile, source);
    if (place === undefined) {
      findings.add(source, "bad-path", patternText(context));
      continue;
    }
    const layer = place.environment === undefined ? base : overlay;
    const file = asStored(
      { source, path: place.path, content, misplaced: place.misplaced },
      context,
    );
    const other = layer.get(file.path);
    if (other === undefined) layer.set(file.path, file);
    else {
      collides = true;
      reportCollision(other, file, context);
    }
  }
  return { base: ordered(base), overlay: ordered(overlay), collides };
}

/** Converts a document to its standard file name and encoding. Other files are never converted. */
function asStored(file: Source, { profile, findings }: RenderContext): Source {
  if (!isDocumentType(profile, file.path)) return file;
  const path = storedPath(profile, file.path);
  const content = storedContent(file.content);
  if (content.ok) return { ...file, path, content: content.value };
  findings.add(file.source, "encoding", content.reason, content.line);
  return { ...file, path };
}

function isForeign(source: string, environment: string): boolean {
  return source.startsWith("modes/") && !source.startsWith(`modes/${environment}/`);
}

function patternText({ profile }: RenderContext): string {
  const tags = profile.tagTypes.length === 0 ? "" : " or tags/<provider>/<tag type>/…";
  return `the path is not valid here; use resources/<module>/<type>/…${tags}`;
}

function reportCollision(first: Source, second: Source, { findings }: RenderContext): void {
  for (const [file, other] of [
    [first, second],
    [second, first],
  ] as const) {
    const message = `maps to ${file.path}, as ${other.source} does; keep one`;
    findings.add(file.source, "collision", message);
  }
}

/** The sources in byte order of their paths. */
export function ordered(sources: ReadonlyMap<string, Source>): Map<string, Source> {
  const sorted = new Map<string, Source>();
  for (const path of sortPaths([...sources.keys()])) {
    const source = sources.get(path);
    if (source !== undefined) sorted.set(path, source);
  }
  return sorted;
}

/** Merges the overlay onto the base. Each overlay file is added or replaces a whole file. */
export function applyOverlay({ base, overlay }: Omit<Collected, "collides">): Sources {
  return overlay.size === 0 ? base : ordered(new Map([...base, ...overlay]));
}
