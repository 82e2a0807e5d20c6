import type { Dirent } from "node:fs";
import { lstat, mkdir, open, rename } from "node:fs/promises";
import { join, relative } from "node:path";
import { systemCode } from "@ringwall/basics";
import { listTree } from "@ringwall/files";
import { decodeText } from "@ringwall/text-formats";
import { DeclaredError } from "../errors.ts";
import { MANIFEST_FILES, type Manifest, readManifest } from "../manifest/manifest.ts";
import { environmentProblem, readTarget, type Target, writeTarget } from "../manifest/target.ts";
import { withTypeRules } from "../manifest/type-rules.ts";
import type { Profile } from "../profile/profile.ts";
import { isKeepFile } from "../render/collect.ts";
import { Content } from "../tree/content.ts";
import { isIgnoredFile } from "../tree/ignored-files.ts";
import type { Tree } from "../tree/tree.ts";
import {
  currentFolder,
  replaceFolder,
  type SwappedFolder,
  type SwapStep,
  syncFolder,
} from "./folder-swap.ts";
import { transportError, writeError } from "./fs-errors.ts";
import { readContentIfAny, readFolder } from "./read-folder.ts";

/** The declared tree for one environment, as read from a repo. */
export interface RepoSnapshot {
  readonly target: Target;
  /** Absent if the gateway's folder has no manifest. */
  readonly manifest?: Manifest;
  /** Files below the gateway's folder; other environments' overlays are not read. */
  readonly tree: Tree;
}

const targetFile = (root: string, environment: string) => `${root}/targets/${environment}.yaml`;

function gatewayFolder(root: string, gateway: string): SwappedFolder {
  return { target: `${root}/gateways/${gateway}`, beside: `${root}/gateways/.${gateway}.ringwall` };
}

/**
 * Reads `targets/<environment>.yaml`, which names the environment's gateway. Returns undefined if
 * the file is missing. Throws DeclaredError `target` if it is invalid, or `transport` if it cannot
 * be read.
 */
export async function readRepoTarget(
  root: string,
  environment: string,
): Promise<Target | undefined> {
  const problem = environmentProblem(environment);
  if (problem !== undefined) throw new DeclaredError("target", problem);
  const names = [`targets/${environment}.yaml`, `targets/${environment}.yml`];
  const file = readOneOf(names, (name) => readContentIfAny(`${root}/${name}`), "target");
  return file && readTarget(file.text, file.path, environment);
}

/** Decodes the file that has one of several names. Throws DeclaredError if there are two. */
function readOneOf(
  names: readonly string[],
  read: (name: string) => Content | undefined,
  code: "manifest" | "target",
): { readonly path: string; readonly text: string } | undefined {
  const [file, other] = names.flatMap((path) => {
    const content = read(path);
    return content === undefined ? [] : [{ path, content }];
  });
  if (file === undefined) return undefined;
  const { path, content } = file;
  if (other) throw new DeclaredError(code, `both ${path} and ${other.path} exist; keep one`);
  const text = decodeText(content.bytes);
  if (text.ok) return { path, text: text.value };
  throw new DeclaredError(code, `${path}:${text.line}: ${text.reason}`, [
    { path, code: "encoding", line: text.line, message: text.reason },
  ]);
}

/**
 * Reads a declared tree for one environment, without the files that `profile` ignores. Throws
 * DeclaredError.
 */
export async function readRepo(
  root: string,
  target: Target,
  observe?: (files: number) => void,
  profile?: Profile,
): Promise<RepoSnapshot> {
  const { environment, gateway } = target;
  const folder = await currentFolder(gatewayFolder(root, gateway));
  if (!(await isFolder(folder))) {
    const message = `${root}/gateways/${gateway} does not exist, but targets/${environment}.yaml refers to it`;
    throw new DeclaredError("transport", message);
  }
  const { tree } = await readFolder(folder, {
    leaveOut: (path) => path.startsWith("modes/") && !isOverlay(path, environment),
    ignoreFile: await readIgnoreTest(root, gateway, profile),
    ...(observe === undefined ? {} : { observe }),
  });
  const manifest = manifestOf((name) => tree.get(name));
  return { target, tree, ...(manifest === undefined ? {} : { manifest }) };
}

/** Returns `isIgnoredFile` for a gateway's folder, with the type rules of its manifest. */
async function readIgnoreTest(
  root: string,
  gateway: string,
  profile: Profile | undefined,
): Promise<(path: string) => boolean> {
  if (profile === undefined) return () => false;
  const manifest = await readRepoManifest(root, gateway);
  const known = manifest === undefined ? profile : withTypeRules(profile, manifest);
  return (path) => isIgnoredFile(known, path);
}

function isOverlay(path: string, environment: string): boolean {
  return path === `modes/${environment}` || path.startsWith(`modes/${environment}/`);
}

function manifestOf(read: (name: string) => Content | undefined): Manifest | undefined {
  const file = readOneOf(MANIFEST_FILES, read, "manifest");
  return file && readManifest(file.text, file.path);
}

/** Reads only the manifest of a gateway's folder; undefined if there is none. */
export async function readRepoManifest(
  root: string,
  gateway: string,
): Promise<Manifest | undefined> {
  const folder = await currentFolder(gatewayFolder(root, gateway));
  return manifestOf((name) => readContentIfAny(`${folder}/${name}`));
}

async function isFolder(path: string): Promise<boolean> {
  try {
    return (await lstat(path)).isDirectory();
  } catch (error) {
    if (systemCode(error) === "ENOENT") return false;
    throw transportError(path, error);
  }
}

/**
 * True if writing a gateway's tree for an environment would replace something: files of the base or
 * of the environment's overlay, or a manifest. Files that `profile` ignores do not count.
 */
export async function hasDeclaredFiles(
  root: string,
  gateway: string,
  environment: string,
  profile?: Profile,
): Promise<boolean> {
  const folder = await currentFolder(gatewayFolder(root, gateway));
  const isDeclared = (entry: Dirent) =>
    !entry.isDirectory() &&
    !(profile && isIgnoredFile(profile, relative(folder, join(entry.parentPath, entry.name))));
  for (const part of [...MANIFEST_FILES, "resources", "tags", `modes/${environment}`]) {
    try {
      const entries = await listTree(`${folder}/${part}`);
      if (entries.some(isDeclared)) return true;
    } catch (error) {
      const code = systemCode(error);
      if (code === "ENOTDIR") return true;
      if (code !== "ENOENT") throw transportError(`${folder}/${part}`, error);
    }
  }
  return false;
}

export interface RepoWrite {
  readonly gateway: string;
  readonly environment: string;
  /** Files relative to the gateway's folder, as returned by `pull`. */
  readonly tree: Tree;
  /** The files that this profile ignores are preserved. */
  readonly profile?: Profile;
  /** Set this to create the target file, if the repo has none for the environment. */
  readonly newTarget?: Pick<Target, "os">;
  readonly observe?: (step: SwapStep) => void;
}

/**
 * Writes a pulled tree. The base, the environment's overlay and a generated manifest are replaced
 * in one atomic swap. Other overlays, an existing manifest that the pull kept, `.gitkeep` files and
 * all other files in the gateway's folder are preserved. Throws DeclaredError `transport`.
 */
export async function writeRepo(root: string, write: RepoWrite): Promise<void> {
  const { gateway, environment, tree, newTarget, observe } = write;
  const isIgnored = await readIgnoreTest(root, gateway, write.profile);
  if (newTarget !== undefined) await writeTargetFile(root, gateway, environment, newTarget.os);
  const replaced = ["resources/", "tags/", `modes/${environment}/`];
  await replaceFolder(gatewayFolder(root, gateway), {
    files: tree,
    leaveOut: (path) =>
      replaced.some((part) => path.startsWith(part)) && !isKeepFile(path) && !isIgnored(path),
    ...(observe === undefined ? {} : { observe }),
  });
}

/**
 * Adds or replaces files of a gateway's folder in one atomic swap, and keeps all others. Throws
 * DeclaredError `transport`.
 */
export function writeRepoFiles(root: string, gateway: string, files: Tree): Promise<void> {
  return replaceFolder(gatewayFolder(root, gateway), { files, leaveOut: () => false });
}

async function writeTargetFile(
  root: string,
  gateway: string,
  environment: string,
  os: Target["os"],
): Promise<void> {
  const path = targetFile(root, environment);
  try {
    await mkdir(`${root}/targets`, { recursive: true });
    const file = await open(`${path}.new`, "w");
    await file.writeFile(Content.ofText(writeTarget(gateway, environment, os)).bytes);
    await file.sync();
    await file.close();
    await rename(`${path}.new`, path);
    await syncFolder(`${root}/targets`);
  } catch (error) {
    throw writeError(path, error);
  }
}
