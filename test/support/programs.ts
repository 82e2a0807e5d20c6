// Tests start the programs of the npm package: they are what users run, and start four times faster
// than the sources. Importing this module builds the package if a source has changed.
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import type { ProgramName } from "@ringwall/installation";
import { ROOT } from "./plane/paths.ts";

const SOURCES = [
  "packages",
  "services",
  "examples/shop",
  "scripts",
  "docs/reference",
  "pnpm-lock.yaml",
];
const NOT_SHIPPED = /^(node_modules|dist|\..*|.*\.md|.*\.test\.ts)$/;
const BUILDS = join(ROOT, "node_modules/.cache/ringwall/programs");
/** Outdated builds stay this long, because a soak test may still be running from one. */
const KEEP_MS = 6 * 3600_000;

const build = join(BUILDS, digestSources());
if (!existsSync(build)) await buildPackage();
// Every program that a test starts inherits this.
process.env.NODE_COMPILE_CACHE = join(build, "compiled");

/** Returns the bundled file that Node runs for a program. */
export function program(name: ProgramName): string {
  return join(build, `${name}.mjs`);
}

function digestSources(): string {
  const hash = createHash("sha256");
  const add = (path: string): void => {
    const status = statSync(path);
    if (!status.isDirectory()) hash.update(`${path} ${status.size} ${status.mtimeMs}\n`);
    else for (const name of readdirSync(path)) if (!NOT_SHIPPED.test(name)) add(join(path, name));
  };
  for (const source of SOURCES) add(join(ROOT, source));
  return hash.digest("hex").slice(0, 16);
}

async function buildPackage(): Promise<void> {
  mkdirSync(BUILDS, { recursive: true });
  for (const name of readdirSync(BUILDS)) {
    const { mtimeMs = 0 } = statSync(join(BUILDS, name), { throwIfNoEntry: false }) ?? {};
    if (Date.now() - mtimeMs > KEEP_MS)
      rmSync(join(BUILDS, name), { recursive: true, force: true });
  }
  const { buildUnpacked } = await import("../../scripts/release/unpacked-package.ts");
  const fresh = `${build}.${process.pid}`;
  await buildUnpacked(ROOT, fresh);
  try {
    renameSync(fresh, build);
  } catch (error) {
    if (!existsSync(build)) throw error;
    rmSync(fresh, { recursive: true });
  }
}
