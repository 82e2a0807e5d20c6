// Compiles the package in the current folder into its dist/: JavaScript and declarations, tests left out.
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { vendorSiblings } from "./vendor-siblings.mjs";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const FOR_TESTS = /\.(?:test|arbitrary)\./;

/**
 * Compiles `folder` into its dist/. With `standalone`, the sibling packages that it imports are compiled
 * into dist/vendor, and their names are returned.
 */
export function build(folder, { standalone = false } = {}) {
  const out = mkdtempSync(join(tmpdir(), "ringwall-build-"));
  const dist = join(folder, "dist");
  try {
    const compiled = (name) => compile(join(root, "packages", name), out);
    rmSync(dist, { recursive: true, force: true });
    cpSync(compile(folder, out), dist, { recursive: true });
    const vendored = standalone ? vendorSiblings(dist, compiled) : [];
    for (const entry of readdirSync(dist, { recursive: true })) {
      if (FOR_TESTS.test(basename(entry))) rmSync(join(dist, entry));
      else if (entry.endsWith(".d.ts")) nameDeclarations(join(dist, entry));
    }
    return vendored;
  } finally {
    rmSync(out, { recursive: true, force: true });
  }
}

/** Compiles one package below `out` and returns the folder with its output. */
function compile(folder, out) {
  const options = ["--noEmit", "false", "--declaration", "--rewriteRelativeImportExtensions"];
  const places = ["--rootDir", join(root, "packages"), "--outDir", out];
  const tsc = join(root, "node_modules", "typescript", "bin", "tsc");
  const { status } = spawnSync(process.execPath, [tsc, "-p", folder, ...options, ...places], {
    stdio: ["ignore", 2, 2],
  });
  if (status !== 0) throw new Error(`${basename(folder)} does not compile`);
  return join(out, relative(join(root, "packages"), folder), "src");
}

/** Rewrites `.ts` import paths to `.js` in a declaration file, which tsc leaves unchanged. */
function nameDeclarations(file) {
  const text = readFileSync(file, "utf8");
  writeFileSync(file, text.replace(/(from|import\() ?"(\.[^"]+)\.ts"/g, '$1 "$2.js"'));
}

if (process.argv[1] === fileURLToPath(import.meta.url)) build(process.cwd());
