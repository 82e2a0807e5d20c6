import { readFileSync } from "node:fs";
import type { Plugin } from "vitest/config";
import type { TestCase, TestModule, TestSpecification, TestSuite, Vitest } from "vitest/node";

/** Returns the plugin that makes `-t` follow `chained()`. Unlike a reporter, it outlasts `--reporter`. */
export function chainPlugin(): Plugin {
  return {
    name: "ringwall:chains",
    configureVitest({ vitest, project }) {
      const pattern = vitest.getGlobalTestNamePattern();
      // Each project that extends the configuration has the plugin too.
      if (pattern === undefined || project !== vitest.projects[0]) return;
      vitest.config.reporters.push({
        onTestRunStart: (files) => widenPattern(vitest, files, pattern),
      });
    },
  };
}

/** Collects the files' tests, and adds those that a match continues from to the pattern. */
async function widenPattern(
  vitest: Vitest,
  files: readonly TestSpecification[],
  pattern: RegExp,
): Promise<void> {
  const { testModules } = await vitest.collectTests(files.filter(hasChain));
  const names = testModules
    .flatMap((module) => [module, ...module.children.allSuites()])
    .flatMap((scope) => findPredecessors(scope, pattern))
    .map(({ fullName }) => `^${fullName.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")}$`);
  vitest.setGlobalTestNamePattern([pattern.source, ...names].join("|"));
}

function hasChain({ moduleId }: TestSpecification): boolean {
  return readFileSync(moduleId, "utf8").includes("chained()");
}

function findPredecessors(scope: TestModule | TestSuite, pattern: RegExp): TestCase[] {
  const tests = scope.meta().isChained ? [...scope.children.allTests()] : [];
  return tests.slice(0, tests.findLastIndex(({ fullName }) => pattern.test(fullName)) + 1);
}
