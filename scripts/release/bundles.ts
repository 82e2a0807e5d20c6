import { join } from "node:path";
import { build, type Metafile } from "esbuild";
import { ENTRY_POINTS } from "../../packages/installation/src/programs.ts";
import { bundleConsole } from "../bundle-console.ts";

/** Oldest Node release line that the bundled programs run on. */
export const OLDEST_NODE = 20;

/** Names of all programs. */
export const PROGRAMS: readonly string[] = Object.keys(ENTRY_POINTS);

/**
 * Bundles programs into `directory`, and with `ringwall` the console into its `console/` folder.
 * Returns esbuild's metafiles, which list the bundled sources.
 */
export function bundlePrograms(
  root: string,
  directory: string,
  names: readonly string[] = PROGRAMS,
): Promise<Metafile[]> {
  const programs = build({
    absWorkingDir: root,
    entryPoints: names.map((name) => ({ in: entryPoint(name), out: name })),
    outdir: directory,
    outExtension: { ".js": ".mjs" },
    bundle: true,
    platform: "node",
    target: `node${OLDEST_NODE}`,
    format: "esm",
    legalComments: "linked",
    minifySyntax: true,
    minifyWhitespace: true,
    metafile: true,
    logLevel: "warning",
    // CommonJS dependencies call require(), which an ES module lacks.
    banner: {
      js: 'import{createRequire as ringwallRequire}from"node:module";const require=ringwallRequire(import.meta.url);',
    },
  });
  const pages = names.includes("ringwall") ? [bundleConsole(join(directory, "console"))] : [];
  return Promise.all([programs.then(({ metafile }) => metafile), ...pages]);
}

function entryPoint(name: string): string {
  const file = new Map(Object.entries(ENTRY_POINTS)).get(name);
  if (file === undefined) throw new Error(`unknown program "${name}": ${PROGRAMS.join(", ")}`);
  return file;
}
