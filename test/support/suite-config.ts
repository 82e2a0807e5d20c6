// The Vitest settings that all suites share. `.ci/run` sets two variables: RINGWALL_TEST_LIST names
// the list of the tests to run, and RINGWALL_TEST_REPORT the file for their results.
import { existsSync, globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { TestUserConfig, ViteUserConfig } from "vitest/config";
import { parseCoreList } from "../../scripts/ci/core-list.mjs";
import { FileReporter } from "./vitest/file-reporter.ts";

const ROOT = join(import.meta.dirname, "../..");
const { RINGWALL_TEST_LIST: LIST, RINGWALL_TEST_REPORT: REPORT } = process.env;
const LISTED = LIST ? readListedTests(resolve(ROOT, LIST)) : undefined;

/**
 * Node loads the sources itself, and Vitest transforms only the tests. That saves the transformation,
 * and a getter for each use of an import. `vi.mock` does not reach the modules that Node loads.
 * The console has JSX, which Node cannot load.
 */
const LOADED_BY_NODE =
  /^(?!.*(\.test\.ts$|\/support\/vitest\/|\/packages\/operator\/console\/)).*\.ts$/;

/** Vitest's options for a group of test files. */
export interface SuiteOptions extends TestUserConfig {
  readonly include: string[];
}

/** Returns the Vitest configuration of a suite. */
export function defineSuite(options: SuiteOptions): ViteUserConfig {
  return { test: { ...projectOptions(options), ...runOptions(options) } };
}

/** Returns the options that a run has once, however many projects it has. */
export function runOptions({ globalSetup = [] }: TestUserConfig = {}): TestUserConfig {
  return {
    root: ROOT,
    globalSetup: ["test/support/vitest/set-up-run.ts", globalSetup].flat(),
    ...(REPORT && { reporters: ["default", new FileReporter(REPORT)] }),
  };
}

/** Returns the options of one project, which runs only the listed tests if there is a list. */
export function projectOptions({ include, exclude = [], ...others }: SuiteOptions): TestUserConfig {
  const files = globSync(include, { cwd: ROOT, exclude: [...exclude, "**/node_modules"] });
  return {
    environment: "node",
    setupFiles: ["test/support/vitest/set-up-file.ts"],
    server: { deps: { external: [LOADED_BY_NODE] } },
    ...others,
    include: files.filter((file) => LISTED === undefined || file in LISTED),
    runner: "test/support/vitest/runner.ts",
    ...(LISTED && { provide: { ...others.provide, listedTests: LISTED } }),
  };
}

function readListedTests(path: string): Record<string, readonly string[]> {
  const suites = [...parseCoreList(readFileSync(path, "utf8")).values()];
  const entries = suites.flatMap(({ files }) => [...files]);
  for (const [file] of entries)
    if (!existsSync(resolve(ROOT, file)))
      throw new Error(`${path} names ${file}, which is missing`);
  return Object.fromEntries(entries);
}
