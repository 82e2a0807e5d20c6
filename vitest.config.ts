import { globSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { defineConfig, type TestProjectConfiguration } from "vitest/config";
import { projectOptions, runOptions } from "./test/support/suite-config.ts";

const QUICK = [
  "{packages,services}/*/src/**/*.test.ts",
  "test/{project,vectors}/**/*.test.ts",
  "test/system/e2e/shop.test.ts",
];

/** Tests that `npm test` leaves to the suite `slow`. The core runs those that test/core.txt names. */
const SLOW = [
  "test/{model,resilience,release/compatibility}/**/*.test.ts",
  "test/release/{kubernetes,packages}/*.test.ts",
  "test/system/e2e/!(shop).test.ts",
  "services/*/src/**/*.{sim,simulation,process}.test.ts",
  "services/*/src/main.test.ts",
  "services/registrar/src/sources/{kubernetes-estate,kubernetes.service}.test.ts",
  "services/version-keeper/src/{checkpoints,content,held,versions}/*.integration.test.ts",
  "packages/bus/src/{overloaded-server,slots}.test.ts",
  "packages/declared/src/fs/folder-swap.test.ts",
  "packages/analysis/src/flows/evidence.test.ts",
  "packages/files/src/lock-file.test.ts",
  "packages/analysis/src/connections/connection-{changes,matrix}.test.ts",
  "packages/analysis/src/agreement.test.ts",
];

const CHANGES_GLOBALS = /\bvi\.(mock|doMock|stub|spyOn|useFake|setSystem)|process\.env\.\w+ = /;

const root = import.meta.dirname;

/**
 * Tests that get a process of their own: those that change global state, and the system tests, which
 * may change the process's test keys. The others share workers, which load each module once.
 */
function needsIsolation(file: string): boolean {
  if (/^test\/(system|resilience|release)\//.test(file)) return true;
  return CHANGES_GLOBALS.test(readFileSync(join(root, file), "utf8"));
}

function projects(name: string, patterns: string[], exclude: string[]): TestProjectConfiguration[] {
  const files = globSync(patterns, { cwd: root, exclude });
  return [false, true].map((isolate) => ({
    test: projectOptions({
      name: isolate ? `${name}-isolated` : name,
      include: files.filter((file) => needsIsolation(file) === isolate),
      isolate,
      testTimeout: 150_000,
      hookTimeout: 150_000,
    }),
  }));
}

export default defineConfig({
  test: {
    ...runOptions(),
    // One more than the cores, because integration tests often wait.
    maxWorkers: Math.min(availableParallelism() + 1, 8),
    projects: [...projects("quick", QUICK, SLOW), ...projects("slow", SLOW, [])],
  },
});
