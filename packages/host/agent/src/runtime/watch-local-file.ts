import { type FSWatcher, watch } from "node:fs";
import { realpath, statfs } from "node:fs/promises";
import { resolve } from "node:path";
import { watchFile } from "../containers/watch-file.ts";

/** The file systems that only this kernel changes, by their numbers in linux/magic.h and OpenZFS. */
const LOCAL_FILE_SYSTEMS = {
  ext: 0xef53,
  xfs: 0x5846_5342,
  btrfs: 0x9123_683e,
  f2fs: 0xf2f5_2010,
  zfs: 0x2fc1_2fc1,
  tmpfs: 0x0102_1994,
};

/**
 * Calls `changed` when an existing file is next written, replaced or removed. Returns a function that
 * stops this, or undefined if inotify could miss that: behind a symbolic link, or on a network file system.
 */
export async function watchLocalFile(
  path: string,
  changed: () => void,
): Promise<(() => void) | undefined> {
  let file: FSWatcher;
  try {
    const isLocal = Object.values(LOCAL_FILE_SYSTEMS).includes((await statfs(path)).type);
    if (!isLocal || (await realpath(path)) !== resolve(path)) return undefined;
    // The directory shows no write through a hard link or a bind mount.
    file = watch(path, { persistent: false }, changed).on("error", changed);
  } catch {
    return undefined;
  }
  const unwatch = watchFile(path, changed);
  return () => {
    file.close();
    unwatch();
  };
}
