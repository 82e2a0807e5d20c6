// Bundles the web UI of `ringwall console` into a few files with fixed names and no external
// resources. When run directly, it also prints their sizes.
import { copyFileSync, mkdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build, type Metafile, type Plugin } from "esbuild";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const source = join(root, "packages", "operator", "console", "src");

/** Files that are served as they are. */
const STATIC = ["index.html", "icon.svg"];
/** All files of the bundle. */
export const FILES = [...STATIC, "page.js", "page.css", "worker.js"];

/** Replaces Node-only modules with browser implementations. */
const standIns: Plugin = {
  name: "stand-ins",
  setup({ onResolve }) {
    onResolve({ filter: /^node:crypto$/ }, () => ({
      path: join(source, "worker", "node-crypto.ts"),
    }));
    onResolve({ filter: /^\.\/hex\.ts$/ }, ({ importer }) =>
      importer === join(root, "packages", "wire", "src", "index.ts")
        ? { path: join(source, "worker", "hex.ts") }
        : undefined,
    );
  },
};

/** Bundles the console into `outdir`. Returns esbuild's metafile, which lists the sources. */
export async function bundleConsole(outdir: string): Promise<Metafile> {
  mkdirSync(outdir, { recursive: true });
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [
      { in: join(source, "page", "main.tsx"), out: "page" },
      { in: join(source, "page", "styles", "page.css"), out: "page" },
      { in: join(source, "worker", "main.ts"), out: "worker" },
    ],
    outdir,
    bundle: true,
    format: "esm",
    platform: "browser",
    target: ["chrome123", "firefox128", "safari17.5"],
    minify: true,
    legalComments: "none",
    jsx: "automatic",
    jsxImportSource: "preact",
    plugins: [standIns],
    metafile: true,
    logLevel: "warning",
  });
  for (const name of STATIC) copyFileSync(join(source, "page", name), join(outdir, name));
  return metafile;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const out = process.argv[2] ?? join(root, "packages", "operator", "console", "dist");
  await bundleConsole(out);
  let all = 0;
  for (const name of FILES) {
    const { length } = gzipSync(readFileSync(join(out, name)));
    all += length;
    process.stdout.write(
      `${name.padEnd(12)} ${(length / 1024).toFixed(1).padStart(7)} KiB gzipped\n`,
    );
  }
  process.stdout.write(`${"all".padEnd(12)} ${(all / 1024).toFixed(1).padStart(7)} KiB gzipped\n`);
}
