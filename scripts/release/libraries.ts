import { execFile } from "node:child_process";
import { cpSync, globSync, readFileSync, symlinkSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** The parts of the checkout that a library's `prepack` script reads. */
const SOURCES = ["packages", "proto", "scripts", "LICENSE", "package.json", "tsconfig*.json"];

/** `npm run build` may be replacing these folders. */
const BUILD_OUTPUT = /^packages(\/[^/]+){1,2}\/(dist|\.turbo)$/;

/** Returns the folders of the public libraries: the packages that have a `prepack` script. */
export function libraryFolders(): string[] {
  return globSync("packages/*/package.json", { cwd: ROOT })
    .map((file) => join(ROOT, file))
    .filter((file) => readFileSync(file, "utf8").includes('"prepack"'))
    .map(dirname)
    .sort();
}

/**
 * Runs `npm pack` for each library, into `out`. Works on a copy of the sources in the new folder
 * `scratch`: `prepack` swaps a library's package.json, which would break programs that run from the
 * checkout at the same time.
 */
export async function packLibraries(scratch: string, out: string): Promise<void> {
  for (const source of globSync(SOURCES, { cwd: ROOT })) {
    cpSync(join(ROOT, source), join(scratch, source), {
      recursive: true,
      verbatimSymlinks: true,
      filter: (path) => !BUILD_OUTPUT.test(relative(ROOT, path)),
    });
  }
  symlinkSync(join(ROOT, "node_modules"), join(scratch, "node_modules"));
  for (const folder of libraryFolders()) {
    const cwd = join(scratch, relative(ROOT, folder));
    await promisify(execFile)("npm", ["pack", "--silent", "--pack-destination", out], { cwd });
  }
}
