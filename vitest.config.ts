import { globSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import type { TestProjectConfiguration } from "vitest/config";
import { PACKAGE_FOLDERS } from "./scripts/workspace.ts";
import { defineRun, projectOptions } from "./test/support/suite-config.ts";
import { ShortReporter } from "./test/support/vitest/short-reporter.ts";
import { slowestFirst } from "./test/support/vitest/slowest-first.ts";

/** `npm test` runs these, apart from the files that a list below names. They may start no nats-server. */
const UNIT = [`${PACKAGE_FOLDERS}/src/**/*.test.ts`, "test/{project,vectors}/**/*.test.ts"];

/** The only tests on a real nats-server that `npm test` runs. Keep this list short. */
const ON_SERVER = [
  "packages/runtime/bus/src/connection/permissions.integration.test.ts",
  "packages/runtime/bus/src/store/topology.integration.test.ts",
  "services/registrar/src/registrar.integration.test.ts",
  "services/version-keeper/src/commits/config.integration.test.ts",
  "test/system/e2e/shop.test.ts",
];

/** The step `integration`, which the core runs whole. */
const INTEGRATION = [`${PACKAGE_FOLDERS}/src/**/*.integration.test.ts`];

/** The step `slow`. The core runs only those of its tests that have the tag `core`. */
const SLOW = [
  "test/{model,resilience,release/compatibility}/**/*.test.ts",
  // `npm test` must work without micromamba.
  "test/project/ci/actionlint.test.ts",
  "test/project/ci/{selection,run-steps}.test.ts",
  "test/release/{kubernetes,packages}/*.test.ts",
  "test/system/e2e/!(shop).test.ts",
  "services/*/src/**/*.{sim,simulation,process}.test.ts",
  "services/*/src/main.test.ts",
  "services/registrar/src/kubernetes/{kubernetes-estate,*.integration}.test.ts",
  "services/version-keeper/src/{held,versions}/**/*.integration.test.ts",
  "services/version-keeper/src/commits/limits.integration.test.ts",
  "services/version-keeper/src/commits/confirm/later-commits.integration.test.ts",
  "services/registrar/src/writes/snapshot-writer.integration.test.ts",
  "packages/operator/backup/src/keep/keep.integration.test.ts",
  "services/registrar/src/registry/record-size.test.ts",
  "packages/host/agent/src/store/guest-crashes.test.ts",
  "packages/operator/backup/src/{capture/back-up,restore/restore}.test.ts",
  "packages/runtime/bus/src/*/{heap-growth,overloaded-server,slots}.test.ts",
  "packages/runtime/bus/src/driver/{push-consumer,readers}.test.ts",
  "packages/operator/cli/src/{connection/console-tab,output/user-text}.test.ts",
  "packages/model/engine/src/store/string-sets.test.ts",
  "packages/testing/testkit/src/sim/{conformance,sim-bus}.test.ts",
  "packages/model/declared/src/fs/folder-swap.test.ts",
  "packages/model/analysis/src/flows/evidence.test.ts",
  "packages/base/files/src/lock-file.test.ts",
  "packages/model/analysis/src/connections/connection-{changes,matrix}.test.ts",
  "packages/model/analysis/src/connections/recorded-connections.test.ts",
  "packages/model/analysis/src/{agreement,narrowing}.test.ts",
];

const KINDS = ["shared", "isolated", "mocking"] as const;
const MOCKS_MODULES = /\bvi\.(mock|doMock)\(/;
const CHANGES_GLOBALS = /\bvi\.(stub|spyOn|useFake|setSystem)|process\.env\.\w+ = /;

const root = import.meta.dirname;

/**
 * Tests get a process of their own if they change global state, and so do the system tests, which
 * may change the process's test keys. The others share workers, which load each module once.
 */
function kindOf(file: string): (typeof KINDS)[number] {
  const source = readFileSync(join(root, file), "utf8");
  if (MOCKS_MODULES.test(source)) return "mocking";
  const isSystemTest = /^test\/(system|resilience|release)\//.test(file);
  return isSystemTest || CHANGES_GLOBALS.test(source) ? "isolated" : "shared";
}

function projects(
  name: string,
  patterns: string[],
  exclude: string[],
  env: Record<string, string> = {},
): TestProjectConfiguration[] {
  const files = globSync(patterns, { cwd: root, exclude });
  return KINDS.map((kind) => ({
    // Vitest must load the modules that a test mocks. Projects that extend this file share a Vite
    // server, which remembers that Node loads a module.
    extends: kind !== "mocking",
    test: projectOptions({
      name: kind === "shared" ? name : `${name}-${kind}`,
      include: files.filter((file) => kindOf(file) === kind),
      isolate: kind !== "shared",
      env,
      ...(kind === "mocking" && { server: {} }),
      testTimeout: 150_000,
      hookTimeout: 150_000,
    }),
  }));
}

export default defineRun({
  reporters: [new ShortReporter()],
  // One more than the cores, because integration tests often wait.
  maxWorkers: Math.min(availableParallelism() + 1, 8),
  sequence: {
    sequencer: slowestFirst(["e2e/shop", "nats-driver.integration", "kubernetes.integration"]),
  },
  projects: [
    ...projects("quick", UNIT, [...INTEGRATION, ...SLOW], { RINGWALL_TEST_IS_UNIT: "1" }),
    ...projects("quick-server", ON_SERVER, []),
    ...projects("integration", INTEGRATION, [...ON_SERVER, ...SLOW]),
    ...projects("slow", SLOW, []),
  ],
});
