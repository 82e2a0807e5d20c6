import { readFile } from "node:fs/promises";
import {
  type GuestsFileCopy,
  type LocalGuest,
  parseGuestsFile,
  watchLocalFile,
} from "@ringwall/agent";
import { messageOf } from "@ringwall/basics";

/** The file is polled while it changes, and where inotify cannot follow it. */
const POLL_INTERVAL_MS = 250;
/** Nothing reports that a distant parent directory was moved, or that something was mounted over it. */
const WATCHED_POLL_INTERVAL_MS = 10_000;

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
  let timer: NodeJS.Timeout | undefined;
  let unwatch: (() => void) | undefined;
  /** `resting` is the long wait for an event. */
  let state: "unchanged" | "changed" | "resting" = "changed";
  const schedule = (delayMs: number) => {
    clearTimeout(timer);
    timer = setTimeout(poll, delayMs).unref();
  };
  const onEvent = () => {
    // A writer gets as much time as it has on average between two polls.
    if (state === "resting") schedule(POLL_INTERVAL_MS / 2);
    state = "changed";
  };
  const poll = async () => {
    unwatch?.();
    state = "unchanged";
    // Before the reading, so that no change falls between the two.
    unwatch = await watchLocalFile(path, onEvent);
    const content = await read(path);
    if (signal.aborted) return unwatch?.();
    if (isSame(content, previous) && !isSame(content, used)) {
      used = content;
      await use(content);
    } else if (unsaved !== undefined) await save(unsaved).then(report);
    previous = content;
    const isSettled = isSame(content, used) && !(content instanceof Error) && !unsaved;
    if (isSettled && unwatch !== undefined && state === "unchanged") state = "resting";
    schedule(state === "resting" ? WATCHED_POLL_INTERVAL_MS : POLL_INTERVAL_MS);
  };
  signal.addEventListener("abort", () => unwatch?.());
  schedule(POLL_INTERVAL_MS);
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
