import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { libraryFolders } from "../../../../scripts/release/libraries.ts";
import { captures, searchSources } from "./sources.ts";

interface Manifest {
  readonly name: string;
  readonly exports: Readonly<Record<string, string>>;
}

/** Returns the values that each entry point of each published library exports, and the types that it names. */
export async function exportEntries(root: string): Promise<string[]> {
  const entries: string[] = [];
  for (const library of libraryFolders()) {
    const folder = join(root, "packages", basename(library));
    const manifest: Manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    for (const [subpath, target] of Object.entries(manifest.exports)) {
      if (!target.endsWith(".ts")) continue;
      const file = join(folder, target);
      const lists = captures(readFileSync(file, "utf8"), /^export (?:type )?\{([^}]*)\}/gm);
      const named = lists.flatMap((list) => captures(list, /(\w+)\s*(?:,|$)/g));
      for (const name of [...Object.keys(await import(file)), ...named])
        entries.push(`export ${join(manifest.name, subpath)} ${name}`);
    }
  }
  return entries;
}

/** Returns the members of all union types named `…Code`, and the codes that services answer with. */
export function errorCodeEntries(root: string): string[] {
  const unions = searchSources(root, /^(?:export )?type \w*Code =((?:\/\*.*?\*\/|[^;])*);/gms);
  return [
    ...unions.flatMap((union) => captures(union, /(?:^|\|)\s*"([^"]+)"/g)),
    ...searchSources(root, /new ApiFailure\(\s*"([^"]+)"/g),
  ].map((code) => `error-code ${code}`);
}
