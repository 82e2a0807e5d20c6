import { readFile } from "node:fs/promises";
import { type GuestsFileCopy, type LocalGuest, parseGuestsFile } from "@ringwall/agent";
import { messageOf } from "@ringwall/basics";

/** Polling also follows symbolic links, renames and network file systems, which inotify does not. */
const POLL_INTERVAL_MS = 250;

export interface GuestsFileListener {
  /** Receives the guests of each valid version of the file. */
  loaded(guests: readonly LocalGuest[]): void;
  /** Receives the reason why the file cannot be used or copied, and undefined once it can. */
  reported(problem: string | undefined): void;
}

/** A file's bytes, or the error from reading it. */
type Content = Buffer | Error;

/**
 * Reads a guests file now, and again whenever it changes, until `signal` aborts. A change counts once
 * two polls in a row agree, because a half-written file may be valid and lack some guests. While the
 * file is invalid, its last valid version counts, also that of an earlier process.
 */
export async function watchGuestsFile(
  path: string,
  copy: GuestsFileCopy,
  listener: GuestsFileListener,
  signal: AbortSignal,
): Promise<void> {
  let hasGuests = false;
  /** The valid version that the copy does not have yet. */
  let unsaved: Buffer | undefined;
  const problems: { file?: string | undefined; copy?: string | undefined } = {};
  const report = () => listener.reported(problems.file ?? problems.copy);
  const save = async (content: Buffer) => {
    try {
      await copy.save(content);
      unsaved = undefined;
      problems.copy = undefined;
    } catch (thrown) {
      unsaved = content;
      problems.copy = `cannot store a copy of ${path}: ${messageOf(thrown)}`;
    }
  };
  const use = async (content: Content) => {
    let guests: readonly LocalGuest[] | undefined;
    try {
      if (content instanceof Error) throw content;
      guests = parseGuestsFile(path, content);
      problems.file = undefined;
      // Before the guests are bound, so that the copy is never older than the kernel's table.
      await save(content);
    } catch (thrown) {
      if (!hasGuests) guests = await copy.load();
      const fallback = hasGuests || guests ? "; using its last valid version" : "";
      problems.file = messageOf(thrown) + fallback;
    }
    hasGuests ||= guests !== undefined;
    if (guests !== undefined) listener.loaded(guests);
    report();
  };
  let used = await read(path);
  let previous = used;
  await use(used);
  const poll = async () => {
    const content = await read(path);
    if (signal.aborted) return;
    if (isSame(content, previous) && !isSame(content, used)) {
      used = content;
      await use(content);
    } else if (unsaved !== undefined) await save(unsaved).then(report);
    previous = content;
    setTimeout(poll, POLL_INTERVAL_MS).unref();
  };
  setTimeout(poll, POLL_INTERVAL_MS).unref();
}

function read(path: string): Promise<Content> {
  return readFile(path).catch(
    (error: NodeJS.ErrnoException) =>
      new Error(`cannot read ${path} (${error.code ?? error.message})`),
  );
}

function isSame(a: Content, b: Content): boolean {
  if (a instanceof Error) return b instanceof Error && a.message === b.message;
  return !(b instanceof Error) && a.equals(b);
}
