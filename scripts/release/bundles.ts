import { readdirSync } from "node:fs";
import { join } from "node:path";
import { build, type Metafile, type Plugin } from "esbuild";
import { ENTRY_POINTS } from "../../packages/base/installation/src/programs.ts";
import { bundleConsole } from "../bundle-console.ts";
import { packagePath } from "../workspace.ts";
import { shipKoffi } from "./koffi.ts";

/** Names of all programs. */
export const PROGRAMS: readonly string[] = Object.keys(ENTRY_POINTS);

/**
 * The only program that is split into chunks, so that a call loads just its own command. It loads them
 * as it starts. The others are single files, which a package upgrade cannot break while they run.
 */
const CLI = "ringwall";

const COMMON_OPTIONS = {
  bundle: true,
  platform: "node",
  target: "node26",
  minifySyntax: true,
  minifyWhitespace: true,
  metafile: true,
  logLevel: "warning",
} as const;

/** Chooses jsonc-parser's ES module. Its main file is UMD, whose imports esbuild cannot follow. */
const JSONC_AS_MODULE: Plugin = {
  name: "jsonc-as-module",
  setup(bundler) {
    bundler.onResolve({ filter: /^jsonc-parser$/ }, ({ kind, resolveDir }) =>
      bundler.resolve("jsonc-parser/lib/esm/main.js", { kind, resolveDir }),
    );
  },
};

/**
 * Bundles programs into `directory`, and with `ringwall` the console into its `console/` folder.
 * Returns esbuild's metafiles, which list the bundled sources.
 */
export function bundlePrograms(
  root: string,
  directory: string,
  names: readonly string[] = PROGRAMS,
): Promise<Metafile[]> {
  const singleFiles = names.filter((name) => name !== CLI);
  const builds = [bundle(root, directory, singleFiles, false)];
  if (names.includes(CLI)) {
    builds.push(bundle(root, directory, [CLI], true), bundleConsole(join(directory, "console")));
  }
  return Promise.all(builds);
}

/** Returns the names of the programs and native modules in `directory`, with their licence notices. */
export function bundledFiles(directory: string): string[] {
  return readdirSync(directory).filter((name) => /\.(mjs|node|LEGAL\.txt)$/.test(name));
}

/**
 * Returns the esbuild plugins for a program that is bundled into `directory`. They add the files that
 * esbuild's own metafile lacks to `inputs`.
 */
export function programPlugins(
  root: string,
  directory: string,
  inputs: Metafile["inputs"] = {},
): Plugin[] {
  const plugins = [shipKoffi(directory, inputs), JSONC_AS_MODULE];
  return [embedWorkers(root, inputs, plugins), ...plugins];
}

async function bundle(
  root: string,
  directory: string,
  names: readonly string[],
  splitting: boolean,
): Promise<Metafile> {
  const otherInputs: Metafile["inputs"] = {};
  const { metafile } = await build({
    ...COMMON_OPTIONS,
    plugins: programPlugins(root, directory, otherInputs),
    absWorkingDir: root,
    entryPoints: names.map((name) => ({ in: entryPoint(root, name), out: name })),
    splitting,
    // Chunks lie beside the programs, because INSTALLATION_ROOT is the folder of the running file.
    // The hash keeps a process from mixing the chunks of two releases.
    chunkNames: `${CLI}-[hash]`,
    outdir: directory,
    outExtension: { ".js": ".mjs" },
    format: "esm",
    legalComments: "linked",
    // CommonJS dependencies call require(), which an ES module lacks.
    banner: {
      js: 'import{createRequire as ringwallRequire}from"node:module";const require=ringwallRequire(import.meta.url);',
    },
  });
  return { ...metafile, inputs: { ...otherInputs, ...metafile.inputs } };
}

/**
 * Replaces each `worker-source.ts` with the bundled code of the `main.ts` beside it, so that a program
 * with a worker thread or a child process is still one file. That code may embed further code, and its
 * `import.meta.url` is the program's. Adds the embedded sources to `inputs`.
 */
function embedWorkers(
  root: string,
  inputs: Metafile["inputs"],
  plugins: readonly Plugin[],
): Plugin {
  return {
    name: "embed-workers",
    setup(outer) {
      outer.onLoad({ filter: /worker-source\.ts$/ }, async ({ path }) => {
        const { outputFiles, metafile } = await build({
          ...COMMON_OPTIONS,
          plugins: [embedWorkers(root, inputs, plugins), ...plugins],
          absWorkingDir: root,
          entryPoints: [join(path, "../main.ts")],
          define: { "import.meta.url": "ringwallProgramUrl" },
          format: "cjs",
          write: false,
        });
        Object.assign(inputs, metafile.inputs);
        const code = JSON.stringify(outputFiles[0]?.text);
        return {
          contents: `export function workerSource() {
            const url = JSON.stringify(import.meta.url);
            return '"use strict";const ringwallProgramUrl=' + url + ";" + ${code};
          }`,
        };
      });
    },
  };
}

/** `root` may be the checkout of a release whose packages are in other folders. */
function entryPoint(root: string, name: string): string {
  const file = new Map(Object.entries(ENTRY_POINTS)).get(name);
  if (file === undefined) throw new Error(`unknown program "${name}": ${PROGRAMS.join(", ")}`);
  const inPackage = /^packages\/[^/]+\/([^/]+\/src\/.+)$/.exec(file)?.[1];
  return inPackage === undefined ? file : packagePath(root, inPackage);
}
