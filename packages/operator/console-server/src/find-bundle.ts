import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readdir, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { OperatorError, systemCode } from "@ringwall/basics";
import { INSTALLATION_ROOT, IS_CHECKOUT } from "@ringwall/installation";

/** The exports of `scripts/bundle-console.ts`. */
interface Bundler {
  bundleConsole(folder: string): Promise<unknown>;
}

/** Inputs of the console bundle. Their digest is the bundle's cache key. */
const SOURCES = ["packages", "scripts/bundle-console.ts", "pnpm-lock.yaml"];

/**
 * Returns the directory with the console's static files. An installed CLI ships with them. In a
 * checkout, they are rebuilt whenever a source file has changed.
 */
export async function findBundle(): Promise<string> {
  const root = INSTALLATION_ROOT;
  if (!IS_CHECKOUT) return installedBundle(join(root, "console"));
  const bundles = join(root, "packages", "operator", "console", "dist");
  const digest = await digestOf(root);
  const folder = join(bundles, digest);
  if (existsSync(folder)) return folder;
  const fresh = `${folder}.${process.pid}`;
  await mkdir(fresh, { recursive: true });
  const bundler: Bundler = await import(
    pathToFileURL(join(root, "scripts", "bundle-console.ts")).href
  );
  await bundler.bundleConsole(fresh);
  await rename(fresh, folder).catch((error: unknown) => {
    // A concurrently started console has already built the same bundle.
    if (systemCode(error) !== "ENOTEMPTY" && systemCode(error) !== "EEXIST") throw error;
  });
  await removeStaleBundles(bundles, digest);
  return folder;
}

function installedBundle(folder: string): string {
  if (existsSync(join(folder, "index.html"))) return folder;
  throw new OperatorError("refused", `the console is not installed: ${folder} has no index.html`, {
    hint: "the npm package `ringwall` and the container image have it",
  });
}

/** Deletes outdated bundles. A console that still serves one has it in memory. */
async function removeStaleBundles(bundles: string, digest: string): Promise<void> {
  const others = (await readdir(bundles)).filter((name) => !name.startsWith(digest));
  // `force`, because a concurrently started console may be deleting them too.
  await Promise.all(
    others.map((name) => rm(join(bundles, name), { recursive: true, force: true })),
  );
}

/** Hashes file names, sizes and mtimes. Hashing the contents would take longer than bundling. */
async function digestOf(root: string): Promise<string> {
  const hash = createHash("sha256");
  for (const source of SOURCES) {
    for (const file of await filesOf(join(root, source))) {
      const { size, mtimeMs } = await stat(file);
      hash.update(`${file} ${size} ${mtimeMs}\n`);
    }
  }
  return hash.digest("hex").slice(0, 16);
}

async function filesOf(path: string): Promise<string[]> {
  if (!(await stat(path)).isDirectory()) return [path];
  const entries = await readdir(path, { withFileTypes: true });
  const below = entries
    .filter(({ name }) => name !== "node_modules" && name !== "dist")
    .map((entry) => filesOf(join(path, entry.name)));
  return (await Promise.all(below)).flat().sort();
}
