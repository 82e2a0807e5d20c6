import type { Dirent } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";

/** Lists everything below a directory. Unlike a recursive `readdir`, it never enters a symbolic link. */
export async function listTree(directory: string): Promise<Dirent[]> {
  const entries = await readdir(directory, { withFileTypes: true });
  const below = await Promise.all(
    entries
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => listTree(join(directory, name))),
  );
  return [...entries, ...below.flat()];
}
