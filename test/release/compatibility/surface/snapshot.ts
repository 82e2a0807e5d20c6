import { readFileSync, writeFileSync } from "node:fs";

const FILE = new URL("snapshot.txt", import.meta.url);

/** Returns the entries that the last release's docs show. */
export function readSnapshot(): string[] {
  return readFileSync(FILE, "utf8").split("\n").filter(Boolean);
}

export function writeSnapshot(entries: readonly string[]): void {
  writeFileSync(FILE, `${entries.join("\n")}\n`);
}

/** Returns the entries of `snapshot` that are not in `current`. */
export function lostEntries(snapshot: readonly string[], current: readonly string[]): string[] {
  const present = new Set(current);
  return snapshot.filter((entry) => !present.has(entry));
}
