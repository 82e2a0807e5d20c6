import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import {
  closeSync,
  constants,
  type Dirent,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
} from "node:fs";
import { setImmediate } from "node:timers/promises";
import { systemCode } from "@ringwall/basics";
import { DeclaredError } from "../errors.ts";
import { LIMITS } from "../limits.ts";
import { Content } from "../tree/content.ts";
import { isSidecarName } from "../tree/ignored-files.ts";
import { sortPaths } from "../tree/path.ts";
import type { Tree } from "../tree/tree.ts";
import { transportError } from "./fs-errors.ts";

export interface ReadOptions {
  /** Returns true for files and folders to skip. The path is relative to the root. */
  readonly leaveOut?: (path: string) => boolean;
  /** Like `leaveOut`, but never skips a folder or a link that may lead to one. */
  readonly ignoreFile?: (path: string) => boolean;
  /** Progress callback, called periodically with the number of files read. */
  readonly observe?: (files: number) => void;
}

/** A consistent snapshot of a folder. */
export interface FolderSnapshot {
  readonly tree: Tree;
  /** Changes when a file is added, removed, replaced or written. */
  readonly fingerprint: string;
}

interface ScannedFile {
  readonly path: string;
  readonly stamp: string;
  readonly size: number;
}

/** Number of files to read before yielding to the event loop. */
const YIELD_EVERY = 1_000;
const ATTEMPTS = 3;

/**
 * Reads every file under a folder. A missing folder counts as empty. Throws DeclaredError
 * `transport` for a symbolic link, a special file, a name that is not UTF-8, anything unreadable,
 * an exceeded limit, or a folder that keeps changing.
 */
export async function readFolder(root: string, options: ReadOptions = {}): Promise<FolderSnapshot> {
  for (let attempt = 1; attempt <= ATTEMPTS; attempt += 1) {
    const found = scan(root, options);
    try {
      const tree = await readAll(root, found, options);
      const fingerprint = fingerprintOf(found);
      if (fingerprintOf(scan(root, options)) === fingerprint) return { tree, fingerprint };
    } catch (error) {
      // A file deleted during the read is a concurrent change, so retry. Other errors are fatal.
      if (systemCode(error) !== "ENOENT") throw error;
    }
  }
  throw new DeclaredError("transport", `${root} kept changing while it was being read; try again`);
}

/** Computes a folder's fingerprint from file metadata, without reading the contents. */
export function folderFingerprint(root: string, options: ReadOptions = {}): string {
  return fingerprintOf(scan(root, options));
}

function fingerprintOf(found: readonly ScannedFile[]): string {
  const digest = createHash("sha256");
  for (const { path, stamp } of found) digest.update(`${path}\0${stamp}\n`);
  return digest.digest("hex");
}

/**
 * Lists every file under `root`, in byte order of the paths. Synchronous, to minimize the window in
 * which the folder can change.
 */
function scan(root: string, options: ReadOptions): ScannedFile[] {
  const found = new Map<string, ScannedFile>();
  let bytes = 0;
  const enter = (folder: string, depth: number): void => {
    if (depth > LIMITS.folderDepth) {
      throw limitError(`${root}/${folder}`, `folders nested ${depth} deep`, LIMITS.folderDepth);
    }
    for (const entry of entriesOf(root, folder)) {
      const path = childOf(root, folder, entry.name);
      if (options.leaveOut?.(path) === true) continue;
      if (options.ignoreFile?.(path) === true && !mayBeFolder(`${root}/${path}`, entry)) continue;
      if (entry.isDirectory()) enter(path, depth + 1);
      else if (entry.isFile()) {
        const file = stampOf(root, path);
        bytes += file.size;
        found.set(path, file);
        checkLimits(root, path, file.size, found.size, bytes);
      } else throw unsupportedFileError(root, path, entry);
    }
  };
  enter("", 0);
  return sortPaths([...found.keys()]).flatMap((path) => found.get(path) ?? []);
}

/** A broken link may stand for a folder that is not checked out, unless it is an editor's lock. */
export function mayBeFolder(path: string, entry: Dirent<Buffer> | Dirent): boolean {
  if (!entry.isSymbolicLink()) return entry.isDirectory();
  try {
    return statSync(path).isDirectory();
  } catch {
    return !isSidecarName(entry.name.toString());
  }
}

function entriesOf(root: string, folder: string): Dirent<Buffer>[] {
  const path = folder === "" ? root : `${root}/${folder}`;
  try {
    if (folder === "" && !lstatSync(path).isDirectory()) {
      throw new DeclaredError("transport", `${path} is not a folder; links are not followed`);
    }
    return readdirSync(path, { withFileTypes: true, encoding: "buffer" });
  } catch (error) {
    if (folder === "" && systemCode(error) === "ENOENT") return [];
    throw transportError(path, error);
  }
}

function childOf(root: string, folder: string, name: Buffer): string {
  if (!isUtf8(name)) {
    const printable = name.toString("latin1").replace(/[^\x20-\x7e]/g, "?");
    throw new DeclaredError(
      "transport",
      `${root}/${folder}: the name "${printable}" is not UTF-8; rename it`,
    );
  }
  return folder === "" ? name.toString("utf8") : `${folder}/${name.toString("utf8")}`;
}

function stampOf(root: string, path: string): ScannedFile {
  try {
    const { size, mtimeNs, ino } = lstatSync(`${root}/${path}`, { bigint: true });
    return { path, size: Number(size), stamp: `${size} ${mtimeNs} ${ino}` };
  } catch (error) {
    throw transportError(`${root}/${path}`, error);
  }
}

function unsupportedFileError(root: string, path: string, entry: Dirent<Buffer>): DeclaredError {
  const kind = entry.isSymbolicLink() ? "a symbolic link" : "a special file";
  return new DeclaredError(
    "transport",
    `${root}/${path} is ${kind}; only files and folders are read`,
  );
}

function checkLimits(root: string, path: string, size: number, files: number, all: number): void {
  if (size > LIMITS.fileBytes)
    throw limitError(`${root}/${path}`, `${size} bytes`, LIMITS.fileBytes);
  if (files > LIMITS.files) throw limitError(root, `more than ${LIMITS.files} files`, LIMITS.files);
  if (all > LIMITS.treeBytes)
    throw limitError(root, `more than ${all} bytes in total`, LIMITS.treeBytes);
}

function limitError(path: string, what: string, most: number): DeclaredError {
  return new DeclaredError("transport", `${path}: ${what}; at most ${most} are allowed`);
}

/** Reads the files synchronously, because awaited asynchronous reads cost four times as much. */
async function readAll(
  root: string,
  found: readonly ScannedFile[],
  { observe }: ReadOptions,
): Promise<Tree> {
  const files = new Map<string, Content>();
  for (const { path } of found) {
    files.set(path, readContent(`${root}/${path}`));
    if (files.size % YIELD_EVERY === 0) {
      observe?.(files.size);
      await setImmediate();
    }
  }
  return files;
}

/**
 * Reads a file without following a symlink. Rethrows ENOENT unchanged; other failures throw
 * DeclaredError `transport`.
 */
export function readContent(path: string): Content {
  try {
    const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
    const file = openSync(path, flags);
    try {
      const status = fstatSync(file);
      if (!status.isFile()) throw new DeclaredError("transport", `${path} is not a file`);
      if (status.size > LIMITS.fileBytes) {
        throw limitError(path, `${status.size} bytes`, LIMITS.fileBytes);
      }
      return new Content(readFileSync(file));
    } finally {
      closeSync(file);
    }
  } catch (error) {
    if (systemCode(error) === "ENOENT") throw error;
    throw transportError(path, error);
  }
}

/** Reads one file; undefined if it is not there. */
export function readContentIfAny(path: string): Content | undefined {
  try {
    return readContent(path);
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    throw error;
  }
}
