// The Vitest settings that all suites share. `.ci/run` names a file for the results in RINGWALL_TEST_REPORT.
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { TestUserConfig, ViteUserConfig } from "vitest/config";
import { chainPlugin } from "./vitest/chain-plugin.ts";
import { ResultReporter } from "./vitest/result-reporter.ts";

const ROOT = join(import.meta.dirname, "../..");
const { RINGWALL_TEST_REPORT: REPORT } = process.env;

const IS_CORE = process.argv.includes("--tags-filter=core");
const USES_CORE_TAG = /\btags:[^}]*"core"/;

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
  return defineRun({ ...projectOptions(options), globalSetup: options.globalSetup ?? [] });
}

/** Adds the settings that a run has once, however many projects it has. */
export function defineRun({ globalSetup = [], ...others }: TestUserConfig): ViteUserConfig {
  return {
    plugins: [chainPlugin()],
    test: {
      ...others,
      root: ROOT,
      globalSetup: ["test/support/vitest/set-up-run.ts", globalSetup].flat(),
      ...(REPORT && {
        reporters: ["default", new ResultReporter(REPORT, IS_CORE)],
        hideSkippedTests: true,
      }),
    },
  };
}

/** Returns the options of one project. */
export function projectOptions({ include, exclude = [], ...others }: SuiteOptions): TestUserConfig {
  const files = globSync(include, { cwd: ROOT, exclude: [...exclude, "**/node_modules"] });
  return {
    environment: "node",
    setupFiles: ["test/support/vitest/set-up-file.ts"],
    server: { deps: { external: [LOADED_BY_NODE] } },
    tags: [{ name: "core", description: "A system test that `.ci/run` runs without --full." }],
    ...others,
    include: IS_CORE ? files.filter(usesCoreTag) : files,
  };
}

/** Vitest would import each file to read its tags, which takes longer than many of the tests. */
function usesCoreTag(file: string): boolean {
  return USES_CORE_TAG.test(readFileSync(resolve(ROOT, file), "utf8"));
}
