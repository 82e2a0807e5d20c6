import { randomUUID } from "node:crypto";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";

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
      appendFileSync(path, textOf(values), { flush: true });
    },
    replace(values, options = { flush: true }) {
      makeDirectory();
      // Instances can share a directory, and in containers they have the same process id.
      const temporary = `${path}.${randomUUID()}.tmp`;
      try {
        writeFileSync(temporary, textOf(values), options);
        renameSync(temporary, path);
      } finally {
        rmSync(temporary, { force: true });
      }
    },
  };
}

function parseLine(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}
