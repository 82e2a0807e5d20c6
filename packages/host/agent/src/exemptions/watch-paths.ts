import { type FSWatcher, realpathSync, statSync, watch } from "node:fs";
import { basename, dirname } from "node:path";

/** Reports changes of files and folders, which may be replaced, be links, or not exist yet. */
export class PathWatcher {
  readonly #paths: readonly string[];
  readonly #changed: () => void;
  /** By inode and entry, so that a replaced file gets a new watcher. */
  #watchers = new Map<string, FSWatcher>();

  constructor(paths: readonly string[], changed: () => void) {
    this.#paths = paths;
    this.#changed = changed;
  }

  /** Watches whatever the paths lead to now. Call it before each reading. */
  renew(): void {
    const former = this.#watchers;
    this.#watchers = new Map();
    const add = (path: string, entry?: string): boolean => {
      try {
        const { dev, ino, birthtimeMs } = statSync(path);
        const key = `${dev} ${ino} ${birthtimeMs} ${entry}`;
        const watcher = this.#watchers.get(key) ?? former.get(key) ?? this.#watch(path, entry);
        this.#watchers.set(key, watcher);
        return true;
      } catch {
        // The caller also polls, for what cannot be watched.
        return false;
      }
    };
    for (const path of this.#paths) {
      for (let each of add(path) ? [path, resolveLinks(path)] : [path])
        while (each !== "/" && !add(dirname(each), basename(each))) each = dirname(each);
    }
    for (const [key, watcher] of former) if (!this.#watchers.has(key)) watcher.close();
  }

  close(): void {
    for (const watcher of this.#watchers.values()) watcher.close();
    this.#watchers.clear();
  }

  #watch(path: string, entry: string | undefined): FSWatcher {
    return watch(path, { persistent: false }, (_, name) => {
      if (entry === undefined || name === entry) this.#changed();
    }).on("error", this.#changed);
  }
}

function resolveLinks(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path;
  }
}
