import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { isAbsolute, join } from "node:path";
import { fileURLToPath } from "node:url";
import { OperatorError } from "@ringwall/basics/operator-error";
import { ENTRY_POINTS, type ProgramName } from "./programs.ts";

/** Environment variables. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** True when Ringwall runs from its sources, false when it runs from a bundle. */
export const IS_CHECKOUT: boolean = import.meta.url.endsWith(".ts");

/** Root of the checkout, or the folder that holds the bundled programs. */
export const INSTALLATION_ROOT: string = fileURLToPath(
  new URL(IS_CHECKOUT ? "../../../../" : "./", import.meta.url),
);

/** Folder of the shop example. */
export const SHOP_EXAMPLE: string = join(INSTALLATION_ROOT, "examples", "shop");

/** Returns the file that Node runs for a program. Throws OperatorError `refused` if it is not installed. */
export function findProgram(name: ProgramName): string {
  const file = join(INSTALLATION_ROOT, IS_CHECKOUT ? ENTRY_POINTS[name] : `${name}.mjs`);
  if (existsSync(file)) return file;
  throw new OperatorError("refused", `${name} is not installed: ${file} does not exist`, {
    hint: "install the npm package `ringwall`, or use the container image",
  });
}

/** Folder for downloaded programs: `.tools` in a checkout, otherwise the user's cache directory. */
export function toolsDirectory(environment: Environment): string {
  return IS_CHECKOUT ? join(INSTALLATION_ROOT, ".tools") : userCacheDirectory(environment);
}

/**
 * Returns Ringwall's user cache directory. The XDG specification says to ignore a relative path.
 */
export function userCacheDirectory({ XDG_CACHE_HOME = "", HOME }: Environment): string {
  const base = isAbsolute(XDG_CACHE_HOME) ? XDG_CACHE_HOME : join(HOME || homedir(), ".cache");
  return join(base, "ringwall");
}
