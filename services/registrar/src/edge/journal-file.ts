import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { JournalEntry, RevocationJournal } from "../revocations/journal.ts";

/**
 * Returns the journal in a directory: `revocations.jsonl`, one entry per line, and
 * `revocations.until`. Both hold public keys only. Its methods throw file system errors.
 */
export function openJournal(directory: string): RevocationJournal {
  const file = join(directory, "revocations.jsonl");
  const untilFile = join(directory, "revocations.until");
  return {
    read() {
      const parsed = readText(file).split("\n").filter(Boolean).map(parseEntry);
      const entries = parsed.filter((entry) => entry !== undefined);
      // A damaged line may have been a revocation, so coverage has to begin again after it.
      const start = parsed.findLastIndex((entry) => entry?.kind === "gap" && entry.fromMs === 0);
      const isIntact = start > parsed.lastIndexOf(undefined);
      return { entries, completeUntilMs: isIntact ? Number(readText(untilFile)) || 0 : 0 };
    },
    // The leading newline separates this entry from one that a crash cut short.
    append: (entry) => appendFileSync(file, `\n${JSON.stringify(entry)}`, { flush: true }),
    markComplete: (untilMs) => writeFileSync(untilFile, String(untilMs)),
  };
}

function readText(file: string): string {
  return existsSync(file) ? readFileSync(file, "utf8") : "";
}

function parseEntry(line: string): JournalEntry | undefined {
  try {
    const entry: JournalEntry = JSON.parse(line);
    return isComplete(entry) ? entry : undefined;
  } catch {
    return undefined;
  }
}

function isComplete(entry: JournalEntry): boolean {
  switch (entry.kind) {
    case "revoked":
      return Array.isArray(entry.keys) && [entry.revision, entry.timeMs].every(Number.isFinite);
    case "readmitted":
      return Array.isArray(entry.keys);
    case "token-revoked":
      return typeof entry.key === "string";
    case "gap":
      return [entry.fromMs, entry.toMs].every(Number.isFinite);
    default:
      return false;
  }
}
