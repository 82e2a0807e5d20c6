import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const TOOLS = fileURLToPath(new URL("../.tools", import.meta.url));

/**
 * Returns the path of a program. If it is not on PATH, installs its package from conda-forge into
 * `.tools`. Throws if that fails.
 */
export function provideCondaProgram(name: string, packageName: string = name): string {
  const prefix = join(TOOLS, name);
  const folders = [...(process.env.PATH ?? "").split(":"), join(prefix, "bin")];
  const found = folders.map((folder) => join(folder, name)).find(existsSync);
  if (found !== undefined) return found;
  const args = ["create", "-qy", "-p", prefix, "-c", "conda-forge", packageName];
  try {
    execFileSync("micromamba", args, { stdio: ["ignore", "ignore", "inherit"] });
  } catch (cause) {
    throw new Error(`${name} is not on PATH, and micromamba could not install it`, { cause });
  }
  return join(prefix, "bin", name);
}
