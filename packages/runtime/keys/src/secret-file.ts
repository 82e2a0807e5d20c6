import { lstat, open, rename, rm } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { ignoreInGit } from "./git-ignore.ts";

/** Writes a file of a keys folder as `writePrivateFile` does, after making Git ignore it. */
export async function writeSecret(path: string, text: string): Promise<void> {
  ignoreInGit(dirname(path), [basename(path)]);
  await writePrivateFile(path, text);
}

/**
 * Atomically writes a file that only its owner can read. A file that root replaces keeps its owner, so
 * the service that used the old secret can read the new one.
 */
export async function writePrivateFile(path: string, text: string): Promise<void> {
  const temporary = `${path}.tmp`;
  const replaced = process.getuid?.() === 0 ? await lstat(path).catch(() => undefined) : undefined;
  // Always a new file: a leftover could have another mode, or be a link to a file that is not ours.
  await rm(temporary, { force: true });
  const file = await open(temporary, "wx", 0o600);
  try {
    if (replaced !== undefined && replaced.uid !== 0) await file.chown(replaced.uid, replaced.gid);
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(temporary, path);
}
