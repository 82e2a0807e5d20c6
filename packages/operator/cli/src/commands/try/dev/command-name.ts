import { existsSync, realpathSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { IS_CHECKOUT } from "@ringwall/installation";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";

/** How this process was started. */
export interface Invocation {
  /** The file that Node runs. */
  readonly script: string;
  readonly cwd: string;
  /** The PATH variable. */
  readonly path: string;
}

const NPM_BIN = join("node_modules", ".bin");

/** Returns what a user types in a second terminal, in this directory, to run this same CLI. */
export function commandName(): string {
  if (IS_CHECKOUT) return "npx ringwall";
  const start = { script: process.argv[1] ?? "", cwd: process.cwd(), path: process.env.PATH ?? "" };
  return installedCommandName(start);
}

/**
 * Returns `ringwall` for an installation on PATH, `npx ringwall` for a dependency of the current project,
 * and otherwise the script's path. Elsewhere `npx ringwall` would download a package from the registry.
 */
export function installedCommandName({ script, cwd, path }: Invocation): string {
  const finds = (folders: readonly string[]) => {
    const first = folders.map((folder) => join(folder, "ringwall")).find(existsSync);
    return first !== undefined && realpathSync(first) === realpathSync(script);
  };
  // npx and npm scripts add these folders to PATH; a second terminal does not have them.
  if (finds(path.split(delimiter).filter((folder) => !folder.endsWith(NPM_BIN)))) return "ringwall";
  if (finds(withAncestors(cwd).map((folder) => join(folder, NPM_BIN)))) return "npx ringwall";
  return quoteShellWord(script);
}

function withAncestors(folder: string): string[] {
  return dirname(folder) === folder ? [folder] : [folder, ...withAncestors(dirname(folder))];
}
