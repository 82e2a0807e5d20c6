import { readJsonFile } from "../json/json-format.ts";
import { type JsonValue, member, stringOf } from "../json/json-value.ts";
import { type SecretLocation, scanSecrets } from "../lints/secrets.ts";
import { typeOf } from "../tree/mapping.ts";
import { lastOf, parentOf } from "../tree/path.ts";
import type { RenderContext, Source, Sources } from "./source.ts";

/** The parts of a `resource.json` that later render stages need. */
export interface ResourceFile {
  readonly opaque: boolean;
  /** `attributes.uuid`; absent if there is none. */
  readonly uuid?: string;
  /** The document, kept only where a uuid may have to be added. */
  readonly root?: JsonValue;
}

/** The result of parsing every JSON file once. */
export interface Inspection {
  /** Collection paths of opaque files, which are passed through unchanged. In byte order. */
  readonly opaque: readonly string[];
  /** By path in the collection. */
  readonly resources: ReadonlyMap<string, ResourceFile>;
}

const RESOURCE_FILE = "resource.json";
const MARKER_FILE = "unary-resource.json";

/**
 * Parses every JSON file. Reports invalid JSON, secrets, and each `unary-resource.json` of a tag
 * folder whose file list differs from the files in that folder.
 */
export function inspect(sources: Sources, context: RenderContext): Inspection {
  const opaque: string[] = [];
  const resources = new Map<string, ResourceFile>();
  let members: ReadonlyMap<string, readonly string[]> | undefined;
  for (const source of sources.values()) {
    if (!source.path.endsWith(".json")) continue;
    const read = readJsonFile(source.content);
    if (!read.ok) {
      context.findings.add(source.source, "json-invalid", `invalid JSON: ${read.reason}`);
      continue;
    }
    const { value, format } = read.value;
    if (format === "opaque") opaque.push(source.path);
    reportSecrets(source, value, context);
    const name = lastOf(source.path);
    if (name === RESOURCE_FILE) {
      resources.set(source.path, resourceFile(source, value, format, context));
    } else if (name === MARKER_FILE && isTagPath(source.path, context)) {
      members ??= membersByFolder(sources);
      checkMarker(source, value, members.get(parentOf(source.path)) ?? [], context);
    }
  }
  return { opaque, resources };
}

/** Scans base files shadowed by the overlay for secrets, because they are still in the repo. */
export function inspectReplaced(base: Sources, merged: Sources, context: RenderContext): void {
  for (const [path, source] of base) {
    if (merged.get(path) === source || !path.endsWith(".json")) continue;
    const read = readJsonFile(source.content);
    if (read.ok) reportSecrets(source, read.value.value, context);
  }
}

function reportSecrets(source: Source, root: JsonValue, context: RenderContext): void {
  const rule = context.profile.types.get(typeOf(source.path) ?? "");
  const places = scanSecrets(root, lastOf(source.path), rule);
  for (const kind of ["embedded", "plaintext"] as const) {
    const found = places.filter((place) => place.kind === kind);
    if (found.length === 0) continue;
    const message = `${secretText(found)}; replace it with a secret reference`;
    context.findings.add(source.source, `secret-${kind}`, message);
  }
}

const PLACES_SHOWN = 5;

function secretText(places: readonly SecretLocation[]): string {
  const visible = places.slice(0, PLACES_SHOWN).map(({ path, kind }) => `${path} (${kind})`);
  const rest = places.length - visible.length;
  return `a secret at ${visible.join(", ")}${rest > 0 ? ` and ${rest} more places` : ""}`;
}

function resourceFile(
  { source, path }: Source,
  root: JsonValue,
  format: "gateway" | "opaque",
  { profile, findings }: RenderContext,
): ResourceFile {
  const attributes = member(root, "attributes");
  const value = member(attributes, "uuid");
  const uuid = stringOf(value);
  const named = profile.types.get(typeOf(path) ?? "")?.class === "named";
  const wrong =
    root.kind !== "object" ||
    (attributes !== undefined && attributes.kind !== "object") ||
    (value !== undefined && (uuid ?? "") === "");
  if (named && wrong) {
    const message = "the file and its attributes must be objects, and attributes.uuid a string";
    findings.add(source, "shape", message);
  }
  const opaque = format === "opaque";
  if (uuid !== undefined) return { opaque, uuid };
  return named && !opaque && !wrong ? { opaque, root } : { opaque };
}

function isTagPath(path: string, { profile }: RenderContext): boolean {
  const [module, type] = path.split("/", 2);
  return module === profile.tagModule && profile.tagTypes.includes(type ?? "");
}

/** Lists the names of the files directly in each folder, except `unary-resource.json`. */
function membersByFolder(sources: Sources): ReadonlyMap<string, readonly string[]> {
  const folders = new Map<string, string[]>();
  for (const path of sources.keys()) {
    const name = lastOf(path);
    if (name === MARKER_FILE) continue;
    const folder = parentOf(path);
    const names = folders.get(folder);
    if (names === undefined) folders.set(folder, [name]);
    else names.push(name);
  }
  return folders;
}

function checkMarker(
  { source }: Source,
  root: JsonValue,
  present: readonly string[],
  { findings }: RenderContext,
): void {
  const files = member(root, "files");
  const listed = files?.kind === "array" ? files.elements.map(stringOf) : [undefined];
  if (listed.includes(undefined)) {
    findings.add(
      source,
      "marker-files",
      "the key files must list the names of this resource's files",
    );
    return;
  }
  const names = new Set(listed);
  const missing = [...names].filter((name) => name !== undefined && !present.includes(name));
  const unlisted = present.filter((name) => !names.has(name));
  if (missing.length + unlisted.length === 0) return;
  const parts = [
    ...missing.map((name) => `lists "${name}", which does not exist`),
    ...unlisted.map((name) => `does not list "${name}", which exists`),
  ];
  findings.add(source, "marker-files", `files ${parts.join(" and ")}`);
}
