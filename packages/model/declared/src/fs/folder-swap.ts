import {
  link,
  lstat,
  mkdir,
  open,
  readFile,
  readlink,
  rename,
  rm,
  symlink,
} from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { systemCode } from "@ringwall/basics";
import { acquireLock, LockHeldError, listTree, type Unlock } from "@ringwall/files";
import { DeclaredError } from "../errors.ts";
import type { Content } from "../tree/content.ts";
import { parentOf } from "../tree/path.ts";
import { transportError, writeError } from "./fs-errors.ts";

/** A folder that is replaced atomically, and the location of its temporary files. */
export interface SwappedFolder {
  readonly target: string;
  /** Path prefix of the `.lock`, `.old` and `.new` entries. Must be on the same file system. */
  readonly beside: string;
}

/** Steps of a replacement, in order; `written` and `kept` come once per file. */
export type SwapStep =
  | "locked"
  | "recovered"
  | "staging"
  | "kept"
  | "written"
  | "synced"
  | "checked"
  | "old-moved-away"
  | "new-in-place"
  | "settled"
  | "cleaned";

/** Describes the folder's contents after a replacement. */
export interface Replacement {
  /** Files to write, by path below the folder. */
  readonly files: ReadonlyMap<string, Content>;
  /** Returns true for existing files that should be deleted. */
  readonly leaveOut: (path: string) => boolean;
  /** Called before the swap. If it throws, the folder is left unchanged. */
  readonly check?: () => void;
  readonly observe?: (step: SwapStep) => void;
}

const nameOf = {
  lock: ({ beside }: SwappedFolder) => `${beside}.lock`,
  old: ({ beside }: SwappedFolder) => `${beside}.old`,
  new: ({ beside }: SwappedFolder) => `${beside}.new`,
};

/**
 * Returns the path that holds the folder's current contents. After a crash between the two renames
 * of a swap, this is the `.old` folder until the next replacement restores it.
 */
export async function currentFolder(folder: SwappedFolder): Promise<string> {
  if (await exists(folder.target)) return folder.target;
  return (await exists(nameOf.old(folder))) ? nameOf.old(folder) : folder.target;
}

/**
 * Replaces a folder by staging and fsyncing a copy, then swapping it in with two renames. A failed
 * swap restores the old folder. Readers that use `currentFolder` see either the old or the new
 * contents, even after a crash at any step. Throws DeclaredError `transport`.
 */
export async function replaceFolder(
  folder: SwappedFolder,
  replacement: Replacement,
): Promise<void> {
  const observe = replacement.observe ?? (() => undefined);
  await mkdir(dirname(folder.beside), { recursive: true }).catch((error: unknown) => {
    throw writeError(folder.target, error);
  });
  const unlock = await lock(nameOf.lock(folder));
  try {
    observe("locked");
    await recover(folder);
    observe("recovered");
    await stage(folder, replacement, observe);
    replacement.check?.();
    observe("checked");
    await swap(folder, observe);
    await rm(nameOf.old(folder), { recursive: true, force: true });
    observe("cleaned");
  } catch (error) {
    await rm(nameOf.new(folder), { recursive: true, force: true });
    throw writeError(folder.target, error);
  } finally {
    await unlock();
  }
}

async function exists(path: string): Promise<boolean> {
  try {
    await lstat(path);
    return true;
  } catch (error) {
    if (systemCode(error) === "ENOENT") return false;
    throw transportError(path, error);
  }
}

/** Acquires the lock file, taking over a stale lock whose process has exited. */
async function lock(path: string): Promise<Unlock> {
  try {
    return await acquireLock(path);
  } catch (error) {
    if (!(error instanceof LockHeldError)) throw writeError(path, error);
    throw new DeclaredError(
      "transport",
      error.holder === undefined
        ? `cannot acquire the lock ${path}; another process took it first`
        : `process ${error.holder} holds the lock ${path}; wait for it to finish`,
    );
  }
}

/** Recovers from an interrupted replacement and removes its temporary folders. */
async function recover(folder: SwappedFolder): Promise<void> {
  if (!(await exists(folder.target)) && (await exists(nameOf.old(folder)))) {
    await rename(nameOf.old(folder), folder.target);
    await syncFolder(dirname(folder.target));
  }
  await rm(nameOf.old(folder), { recursive: true, force: true });
  await rm(nameOf.new(folder), { recursive: true, force: true });
}

async function stage(
  folder: SwappedFolder,
  { files, leaveOut }: Replacement,
  observe: (step: SwapStep) => void,
): Promise<void> {
  const root = nameOf.new(folder);
  const made = new Set<string>();
  const makeFolder = async (path: string) => {
    if (made.has(path)) return;
    await mkdir(path === "" ? root : `${root}/${path}`, { recursive: true });
    for (let above = path; !made.has(above); above = parentOf(above)) made.add(above);
  };
  await makeFolder("");
  observe("staging");
  const kept = new Set<string>();
  for (const path of await listFiles(folder.target)) {
    const content = files.get(path);
    const isKept =
      content === undefined
        ? !leaveOut(path)
        : await hasContent(`${folder.target}/${path}`, content);
    if (!isKept) continue;
    await makeFolder(parentOf(path));
    await linkFile(`${folder.target}/${path}`, `${root}/${path}`);
    kept.add(path);
    observe("kept");
  }
  await runConcurrently([...files], async ([path, content]) => {
    if (kept.has(path)) return;
    await makeFolder(parentOf(path));
    await writeSynced(`${root}/${path}`, content);
    observe("written");
  });
  await runConcurrently([...made], (path) => syncFolder(path === "" ? root : `${root}/${path}`));
  observe("synced");
}

/** Number of concurrent file writes. Waiting for fsync dominates the total time. */
const CONCURRENCY = 16;

async function runConcurrently<Item>(
  items: readonly Item[],
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const rest = items.values();
  const lane = async () => {
    for (const item of rest) await work(item);
  };
  // Wait for all workers before throwing, so that none is still writing during cleanup.
  const ended = await Promise.allSettled(Array.from({ length: CONCURRENCY }, lane));
  const failed = ended.find((each) => each.status === "rejected");
  if (failed !== undefined) throw failed.reason;
}

/** Lists the relative paths of all non-directories under `root`. Empty if `root` is missing. */
async function listFiles(root: string): Promise<string[]> {
  try {
    const entries = await listTree(root);
    return entries
      .filter((entry) => !entry.isDirectory())
      .map((entry) => relative(root, join(entry.parentPath, entry.name)));
  } catch (error) {
    if (systemCode(error) === "ENOENT") return [];
    throw transportError(root, error);
  }
}

async function hasContent(path: string, content: Content): Promise<boolean> {
  const status = await lstat(path);
  if (!status.isFile() || status.size !== content.size) return false;
  return content.bytes.length === 0 || Buffer.compare(await readFile(path), content.bytes) === 0;
}

/** Hard-links a file, which preserves times and modes without copying. Recreates a symlink. */
async function linkFile(from: string, to: string): Promise<void> {
  if ((await lstat(from)).isSymbolicLink()) await symlink(await readlink(from), to);
  else await link(from, to);
}

async function writeSynced(path: string, content: Content): Promise<void> {
  const file = await open(path, "wx");
  try {
    await file.writeFile(content.bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Fsyncs a directory so that its entries are durable. */
export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, "r");
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

async function swap(folder: SwappedFolder, observe: (step: SwapStep) => void): Promise<void> {
  const replaces = await exists(folder.target);
  if (replaces) await rename(folder.target, nameOf.old(folder));
  observe("old-moved-away");
  try {
    await rename(nameOf.new(folder), folder.target);
  } catch (error) {
    if (replaces) await rename(nameOf.old(folder), folder.target);
    throw error;
  }
  observe("new-in-place");
  await syncFolder(dirname(folder.target));
  observe("settled");
}
