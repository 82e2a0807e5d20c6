import { existsSync } from "node:fs";
import { join } from "node:path";
import { runTool } from "@ringwall/devenv";
import { ROOT } from "../../../support/plane/paths.ts";

/** The first run downloads the packages. */
export const FETCH_MS = 600_000;

/** Returns a folder with the programs and libraries of packages of a Debian release, or of this machine's own. */
export async function fetchPrograms(
  suite: "own" | "bookworm",
  ...packages: readonly string[]
): Promise<string> {
  const folder = join(ROOT, "node_modules/.cache/ringwall/programs", packages.join("_"));
  if (!existsSync(folder))
    await runTool("bash", [
      join(import.meta.dirname, "fetch-programs.sh"),
      folder,
      suite,
      ...packages,
    ]);
  return folder;
}
