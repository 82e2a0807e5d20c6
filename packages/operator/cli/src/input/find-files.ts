import type { Dirent } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import { join, posix, relative, sep } from "node:path";
import { type FindingLine, OperatorError, systemCode } from "@ringwall/basics";
import { asOperatorError, missingTargetError, overlayWarnings } from "@ringwall/changes";
import type { LayerName } from "@ringwall/client";
import { DOCUMENT_EXTENSION, isIgnoredFile, isSidecarName, RINGWALL } from "@ringwall/declared";
import { mayBeFolder, readRepoTarget } from "@ringwall/declared/fs";
import { listTree } from "@ringwall/files";
import { decodeText } from "@ringwall/text-formats";
import { readInput, toReadError } from "./read-input.ts";

/** An input file and its contents. */
export interface InputFile {
  /** Path as shown to the user. */
  readonly file: string;
  readonly bytes: Uint8Array;
  /** Set if the file's location in a declared repo determines its layer. */
  readonly layer?: LayerName;
  /** Path within the layer, derived from the file's location in a declared repo. */
  readonly path?: string;
}

/** Receives a warning about something that was not read. */
export type Warn = (warning: FindingLine) => void;

const FILES_LIMIT = 100_000;

/** The first hidden folder or file of a relative path, with everything above it. */
const HIDDEN = /^(?:.*?[\\/])??\.[^\\/]*/;

/**
 * Lists all regular files under a directory, except editors' locks and macOS metadata. For each
 * symlink or special file, `refuses` decides whether to fail or skip it.
 */
async function walk(
  directory: string,
  refuses: (entry: Dirent, path: string) => Promise<boolean>,
): Promise<string[]> {
  try {
    const entries = await listTree(directory);
    for (const entry of entries) {
      const path = join(entry.parentPath, entry.name);
      if (isSidecarName(entry.name)) continue;
      if (entry.isFile() || entry.isDirectory() || !(await refuses(entry, path))) continue;
      const kind = entry.isSymbolicLink()
        ? "a symbolic link, which is not followed"
        : "not a regular file";
      throw new OperatorError("invalid", `${path} is ${kind}`, {
        hint: "replace it with a regular file, or remove it; nothing was written",
      });
    }
    const files = entries
      .filter((entry) => entry.isFile() && !isSidecarName(entry.name))
      .map((entry) => join(entry.parentPath, entry.name))
      .sort();
    if (files.length > FILES_LIMIT) {
      throw new OperatorError(
        "invalid",
        `${directory} holds ${files.length} files, at most ${FILES_LIMIT} are allowed`,
      );
    }
    return files;
  } catch (error) {
    throw error instanceof OperatorError ? error : toReadError(directory, error);
  }
}

async function isDirectory(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isDirectory();
  } catch (error) {
    if (systemCode(error) === "ENOENT" || systemCode(error) === "ENOTDIR") return false;
    throw toReadError(path, error);
  }
}

function escapesDirectory(
  directory: string,
  skip: (path: string, reason: string) => void,
): (entry: Dirent, path: string) => Promise<boolean> {
  return async ({ name }, path) => {
    const inside = `${await realpath(directory)}${sep}`;
    const leadsTo = await realpath(path).catch(() => "");
    const isInside = leadsTo.startsWith(inside);
    if (!isInside && DOCUMENT_EXTENSION.test(name)) return true;
    const isReadAnyway =
      isInside && (DOCUMENT_EXTENSION.test(leadsTo) || (await isDirectory(path)));
    if (!isReadAnyway) skip(path, "symbolic links and special files are not read");
    return false;
  };
}

/** True if a directory is laid out as a declared repo. */
export async function isDeclaredRepo(directory: string): Promise<boolean> {
  return (
    (await isDirectory(join(directory, "targets"))) &&
    (await isDirectory(join(directory, "gateways")))
  );
}

async function gatewayOf(directory: string, environment: string): Promise<string> {
  const target = await asOperatorError("", () => readRepoTarget(directory, environment));
  if (target !== undefined) return target.gateway;
  const hint = `write a target file that names a gateway for ${environment}, or apply the files themselves`;
  throw await missingTargetError(directory, environment, hint);
}

/**
 * Reads a declared repo's files for one environment. `gateways/<gateway>/resources/…` is the core
 * layer and `gateways/<gateway>/modes/<environment>/resources/…` the environment layer. Symlinks
 * and special files are errors, because a silently skipped file would appear to have been applied.
 */
export async function filesOfRepo(
  directory: string,
  environment: string,
  warn: Warn = () => {},
): Promise<InputFile[]> {
  const name = await gatewayOf(directory, environment);
  for (const warning of await overlayWarnings(directory, name)) warn(warning);
  const gateway = join(directory, "gateways", name);
  const layers: readonly [LayerName, string][] = [
    ["core", join(gateway, "resources")],
    ["environment", join(gateway, "modes", environment, "resources")],
  ];
  const isIgnored = (file: string) =>
    isIgnoredFile(RINGWALL, relative(gateway, file).split(sep).join(posix.sep));
  const refuses = async (entry: Dirent, file: string) =>
    !isIgnored(file) || mayBeFolder(file, entry);
  const found: InputFile[] = [];
  for (const [layer, root] of layers) {
    if (!(await isDirectory(root))) continue;
    for (const file of await walk(root, refuses)) {
      if (isIgnored(file)) continue;
      const path = relative(root, file).split(sep).join(posix.sep);
      found.push({ file, bytes: await readInput(file), layer, path });
    }
  }
  return found;
}

/**
 * Reads one file, or every YAML and JSON file under a plain directory, and warns about the others.
 * A symlink to such a file outside the directory is an error. One that points inside it, as in a
 * mounted ConfigMap, is passed over because the walk finds its target anyway. If `needsKind` is
 * set, JSON files that are no documents, such as `package.json`, are skipped too.
 */
export async function filesOf(
  path: string,
  warn: Warn = () => {},
  { needsKind = false } = {},
): Promise<InputFile[]> {
  if (!(await isDirectory(path))) return [{ file: path, bytes: await readInput(path) }];
  const skipped = new Map<string, string>();
  const skip = (file: string, reason: string) => skipped.set(file, reason);
  const found: InputFile[] = [];
  for (const file of await walk(path, escapesDirectory(path, skip))) {
    if (!DOCUMENT_EXTENSION.test(file)) {
      // A hidden folder such as `.git` is named once.
      const hidden = HIDDEN.exec(relative(path, file))?.[0];
      skip(hidden ? join(path, hidden) : file, "only .yaml, .yml and .json files are read");
      continue;
    }
    const bytes = await readInput(file);
    if (needsKind && isOtherJson(file, bytes)) skip(file, 'the file has no key "kind"');
    else found.push({ file, bytes });
  }
  for (const [file, reason] of skipped) {
    const message = `skipped: ${reason}`;
    warn({ file, line: 0, path: "", rule: "file-skipped", message, warning: true });
  }
  return found;
}

function isOtherJson(file: string, bytes: Uint8Array): boolean {
  if (!/\.json$/i.test(file)) return false;
  const text = decodeText(bytes);
  return text.ok && !/\bkind["']?\s*:\s*["']?[a-z]/i.test(text.value);
}
