import { readFile } from "node:fs/promises";
import { type LocalGuest, parseGuestsFile } from "@ringwall/agent";

/** Polling also follows symbolic links, renames and network file systems, which inotify does not. */
const POLL_INTERVAL_MS = 250;

export interface GuestsFileListener {
  /** Receives the guests of each valid version of the file. */
  loaded(guests: readonly LocalGuest[]): void;
  /** Receives the reason why the file cannot be used. The last valid version still counts. */
  failed(reason: string): void;
}

/**
 * Reads a guests file now, and again whenever it changes, until `signal` aborts. A change counts once
 * two polls in a row agree, because a half-written file may be valid and lack some guests.
 */
export async function watchGuestsFile(
  path: string,
  listener: GuestsFileListener,
  signal: AbortSignal,
): Promise<void> {
  let used = await read(path);
  let previous = used;
  deliver(path, used, listener);
  const poll = async () => {
    const content = await read(path);
    if (signal.aborted) return;
    if (isSame(content, previous) && !isSame(content, used)) {
      used = content;
      deliver(path, content, listener);
    }
    previous = content;
    setTimeout(poll, POLL_INTERVAL_MS).unref();
  };
  setTimeout(poll, POLL_INTERVAL_MS).unref();
}

/** Returns the file's bytes, or the reason why it cannot be read. */
function read(path: string): Promise<Buffer | string> {
  return readFile(path).catch(
    (error: NodeJS.ErrnoException) => `cannot read ${path} (${error.code ?? error.message})`,
  );
}

function isSame(a: Buffer | string, b: Buffer | string): boolean {
  return typeof a === "string" || typeof b === "string" ? a === b : a.equals(b);
}

function deliver(path: string, content: Buffer | string, listener: GuestsFileListener): void {
  if (typeof content === "string") {
    listener.failed(content);
    return;
  }
  try {
    listener.loaded(parseGuestsFile(path, content));
  } catch (thrown) {
    listener.failed(thrown instanceof Error ? thrown.message : String(thrown));
  }
}
