import type { Findings } from "../finding.ts";
import { LIMITS } from "../limits.ts";

/** Operating system of the machine that the files end up on. */
export type Os = "linux" | "windows";

// biome-ignore lint/suspicious/noControlCharactersInRegex: Windows allows none of them in a name
const ILLEGAL = /[<>:"|?*\u0000-\u001f]/;
const RESERVED = /^(?:con|prn|aux|nul|com[1-9¹²³]|lpt[1-9¹²³])(?:\.|$)/i;

/** Returns why a file name is illegal on Windows, or undefined if it is legal. */
function nameProblem(name: string): string | undefined {
  const illegal = ILLEGAL.exec(name)?.[0];
  if (illegal !== undefined) return `the character ${JSON.stringify(illegal)} in a name`;
  if (RESERVED.test(name)) return `the reserved device name "${name}"`;
  if (name.endsWith(".") || name.endsWith(" ")) return "a name that ends in a dot or a space";
  return undefined;
}

export interface NamedFile {
  /** Path in the collection. */
  readonly path: string;
  /** Path to report in findings. */
  readonly source: string;
}

/**
 * Reports names that do not work on Windows: illegal names, names that differ only in case, and
 * collection paths longer than `budget` UTF-16 code units.
 */
export function lintWindowsNames(
  files: readonly NamedFile[],
  budget: number,
  findings: Findings,
): void {
  const twins = findCaseCollisions(files);
  for (const { path, source } of files) {
    const parts = path.split("/");
    const problem = parts.map(nameProblem).find((each) => each !== undefined);
    if (problem !== undefined) {
      findings.add(source, "name-illegal", `Windows does not allow ${problem}; rename it`);
    }
    if (path.length > budget) {
      findings.add(
        source,
        "path-budget",
        `the path has ${path.length} UTF-16 units, at most ${budget} are allowed; shorten it`,
      );
    }
    const twin = prefixes(parts).find((prefix) => twins.has(prefix));
    if (twin !== undefined) {
      const message = `"${twin}" differs from another name only in case, so they collide on Windows`;
      findings.add(source, "case-collision", message);
    }
  }
}

/** Returns the file and folder paths that differ from another path only in case. */
function findCaseCollisions(files: readonly NamedFile[]): ReadonlySet<string> {
  const spellings = new Map<string, string>();
  const seen = new Set<string>();
  const twins = new Set<string>();
  for (const { path } of files) {
    for (const prefix of prefixes(path.split("/")).reverse()) {
      if (seen.has(prefix)) break;
      seen.add(prefix);
      const folded = foldCase(prefix);
      const other = spellings.get(folded);
      if (other === undefined) spellings.set(folded, prefix);
      else {
        twins.add(other);
        twins.add(prefix);
      }
    }
  }
  return twins;
}

function prefixes(parts: readonly string[]): string[] {
  let prefix = "";
  return parts.map((part) => {
    prefix = prefix === "" ? part : `${prefix}/${part}`;
    return prefix;
  });
}

/** Upper-cases each code point separately, as Windows file systems do to compare names. */
export function foldCase(text: string): string {
  const upper = text.toUpperCase();
  if (upper.length === text.length) return upper;
  return [...text]
    .map((character) => {
      const raised = character.toUpperCase();
      return raised.length === character.length ? raised : character;
    })
    .join("");
}

/** Maximum length of a collection path, for targets that do not set `path_budget`. */
export function defaultPathBudget(windowsFolder: string, collection: string): number {
  return LIMITS.windowsPath - windowsFolder.length - collection.length - 2;
}
