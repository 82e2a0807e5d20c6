import { readFileSync, writeFileSync } from "node:fs";
import { WITHDRAWN } from "./withdrawn.ts";

const FILE = new URL("snapshot.txt", import.meta.url);

/** Returns every entry that any release has had. */
export function readSnapshot(): string[] {
  return readFileSync(FILE, "utf8").split("\n").filter(Boolean);
}

/** Adds entries to the snapshot, keeps all that it has, and returns the number of new ones. */
export function extendSnapshot(entries: readonly string[]): number {
  const before = new Set(readSnapshot());
  const after = [...new Set([...before, ...entries])].sort();
  writeFileSync(FILE, `${after.join("\n")}\n`);
  return after.length - before.size;
}

/** Returns the entries of `snapshot` that are neither in `current` nor withdrawn. */
export function lostEntries(snapshot: readonly string[], current: readonly string[]): string[] {
  const present = new Set([...current, ...WITHDRAWN]);
  return snapshot.filter((entry) => !present.has(entry));
}
