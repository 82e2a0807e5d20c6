import { randomUUID } from "node:crypto";
import {
  appendFileSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";
import { systemCode } from "@ringwall/basics";

/** A file with one JSON value on each line. All methods throw file system errors. */
export interface JournalFile {
  /** Returns the value of each line, or undefined for a damaged one. */
  read(): unknown[];
  /** Appends values, and syncs the file. */
  append(values: readonly unknown[]): void;
  /** Replaces the whole file atomically. Without `flush`, a power cut can undo that or empty it. */
  replace(values: readonly unknown[], options?: { readonly flush: boolean }): void;
}

/** Returns the journal file at a path. The first write creates it and its directory. */
export function openJournalFile(path: string): JournalFile {
  // The leading newline separates a value from one that a crash cut short.
  const textOf = (values: readonly unknown[]) =>
    values.map((value) => `\n${JSON.stringify(value)}`).join("");
  const makeDirectory = () => mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  return {
    read: () =>
      existsSync(path) ? readFileSync(path, "utf8").split("\n").filter(Boolean).map(parseLine) : [],
    append(values) {
      makeDirectory();
      const isNew = !existsSync(path);
      appendFileSync(path, textOf(values), { flush: true });
      if (isNew) syncDirectory(dirname(path));
    },
    replace(values, options = { flush: true }) {
      makeDirectory();
      // Instances can share a directory, and in containers they have the same process id.
      const temporary = `${path}.${randomUUID()}.tmp`;
      try {
        writeFileSync(temporary, textOf(values), options);
        renameSync(temporary, path);
        if (options.flush) syncDirectory(dirname(path));
      } finally {
        rmSync(temporary, { force: true });
      }
    },
  };
}

/**
 * Makes a file's name durable. Otherwise a power cut can undo its creation or replacement, and with
 * it all later appends. This blocks, unlike `@ringwall/files`, because a step must not reply first.
 */
function syncDirectory(path: string): void {
  const directory = openSync(path, "r");
  try {
    fsyncSync(directory);
  } catch (error) {
    // Some network file systems cannot sync a directory.
    if (systemCode(error) !== "EINVAL") throw error;
  } finally {
    closeSync(directory);
  }
}

function parseLine(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}
