import { type FileHandle, link, mkdir, open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { systemCode } from "@ringwall/basics";

// These functions keep file system calls to a minimum, because acknowledgements wait for them. Each
// call is a round trip to the thread pool, which usually takes longer than the operation.

/**
 * Writes and syncs `<path>.tmp`, creating its directory if needed. `path` itself is not touched. On
 * failure, the partial file is removed.
 */
export async function prepareFile(path: string, bytes: Uint8Array): Promise<void> {
  const create = () => open(`${path}.tmp`, "w", 0o600);
  const file = await create().catch(async (thrown: unknown) => {
    if (systemCode(thrown) !== "ENOENT") throw thrown;
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    return create();
  });
  try {
    await file.writeFile(bytes);
    await file.sync();
  } catch (thrown) {
    // On a full disk, a partial file would use space that the next attempt needs.
    await rm(`${path}.tmp`, { force: true }).catch(() => undefined);
    throw thrown;
  } finally {
    release(file);
  }
}

/**
 * Atomically renames a prepared file to `path`, which always holds the complete old or new content.
 * With `keepAs`, the old file is kept under that name.
 */
export async function commitFile(path: string, keepAs?: string): Promise<void> {
  if (keepAs !== undefined) await keep(path, keepAs);
  await rename(`${path}.tmp`, path);
  await syncDirectory(dirname(path));
}

/**
 * Replaces a file atomically and durably: write a temporary file, sync, rename, sync the directory.
 */
export async function replaceFile(path: string, bytes: Uint8Array): Promise<void> {
  await prepareFile(path, bytes);
  await commitFile(path);
}

/** Removes a file, if it exists, so that a power cut does not bring it back. */
export async function removeFile(path: string): Promise<void> {
  await rm(path, { force: true });
  await syncDirectory(dirname(path));
}

async function keep(path: string, keepAs: string): Promise<void> {
  const temporary = `${keepAs}.tmp`;
  try {
    await link(path, temporary);
  } catch (thrown) {
    if (systemCode(thrown) === "ENOENT") return;
    if (systemCode(thrown) !== "EEXIST") throw thrown;
    await rm(temporary);
    await link(path, temporary);
  }
  await rename(temporary, keepAs);
}

/** Makes the renames and removals in a directory durable. */
export async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, "r");
  try {
    await directory.sync();
  } finally {
    release(directory);
  }
}

/**
 * Closes a file in the background. Errors are ignored, because the sync reports any write error.
 */
export function release(file: FileHandle): void {
  file.close().catch(() => undefined);
}
