import { type FSWatcher, statSync, watch } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { systemCode } from "@ringwall/basics";

/** Used only while the kernel refuses a watch, as it does at its limit of inotify instances. */
const FALLBACK_POLL_MS = 500;

/**
 * Calls `changed` whenever a file may have changed, even if its directories do not exist yet or are
 * replaced. Returns a function that stops this.
 */
export function watchFile(path: string, changed: () => void): () => void {
  /** Each directory from the root down, with the entry that leads to the file. */
  const steps: (readonly [directory: string, entry: string])[] = [];
  for (let at = resolve(path); at !== dirname(at); at = dirname(at))
    steps.unshift([dirname(at), basename(at)]);
  const watchers: FSWatcher[] = [];
  let timer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    clearTimeout(timer);
    for (const watcher of watchers.splice(0)) watcher.close();
  };
  const restart = (): void => {
    start();
    changed();
  };
  const start = (): void => {
    stop();
    let isBlind = false;
    const exists = steps.findLastIndex(([directory]) => isDirectory(directory));
    // The deepest directory shows new entries, and its parent shows when it is replaced.
    for (const [directory, entry] of steps.slice(Math.max(0, exists - 1), exists + 1)) {
      const isLast = directory === steps.at(-1)?.[0];
      try {
        const watcher = watch(directory, { persistent: false }, (_event, name) => {
          if (isLast && name === entry) changed();
          else if (name === null || name === entry || name === basename(directory)) restart();
        });
        watchers.push(watcher.on("error", restart));
      } catch (thrown) {
        // A parent that the agent may not list does not hide the file.
        isBlind ||= directory === steps[exists]?.[0] || systemCode(thrown) !== "EACCES";
      }
    }
    const hasMoved = exists !== steps.findLastIndex(([directory]) => isDirectory(directory));
    if (isBlind || hasMoved) timer = setTimeout(restart, hasMoved ? 0 : FALLBACK_POLL_MS).unref();
  };
  start();
  return stop;
}

function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}
