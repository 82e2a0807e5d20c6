import { readFileSync } from "node:fs";
import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { UsedName, UsedNameStore } from "@ringwall/domain-names";

/**
 * Keeps the names in use across the agent's restarts. The directory is private and in memory, and a reboot
 * empties it: programs then resolve their names anew.
 */
export function usedNamesFile(directory: string): UsedNameStore {
  const path = join(directory, "used-names");
  let saved = "";
  return {
    load(): UsedName[] {
      try {
        saved = readFileSync(path, "utf8");
      } catch {
        // No earlier process has saved any.
      }
      const lines = [...saved.matchAll(/^(\S+) (\S+) (\S*)$/gm)];
      return lines.map(([, name = "", address = "", resolver]) => ({ name, address, resolver }));
    },
    async save(names) {
      const text = names
        .map(({ name, address, resolver = "" }) => `${name} ${address} ${resolver}\n`)
        .join("");
      if (text === saved) return;
      await writeFile(`${path}.new`, text, { mode: 0o600 });
      await rename(`${path}.new`, path);
      saved = text;
    },
  };
}
