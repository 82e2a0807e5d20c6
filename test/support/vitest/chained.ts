import { type RunnerTask, type RunnerTestSuite, TestRunner } from "vitest";

declare module "vitest" {
  interface TaskMeta {
    isChained?: boolean;
  }
}

/**
 * Says that each test of this file, or of the `describe` that calls it, continues from the state that
 * the one before it left. `-t PATTERN` then also runs the tests before each one that matches.
 */
export function chained(): void {
  const { suite, file } = TestRunner.getCurrentSuite();
  const scope = suite ?? file;
  if (scope === undefined) throw new Error("chained() belongs in a test file or a describe");
  scope.meta.isChained = true;
}

/** Skips the tests that neither match the pattern, nor come before a match in a chain. */
export function keepMatching(suite: RunnerTestSuite, pattern: RegExp): void {
  const needed = new Set<RunnerTask>();
  const select = (task: RunnerTask): RunnerTask[] => {
    if (task.type === "test") {
      if (task.mode === "run" && pattern.test(task.fullTestName)) needed.add(task);
      return [task];
    }
    const tests = task.tasks.flatMap(select);
    const last = task.meta.isChained ? tests.findLastIndex((test) => needed.has(test)) : -1;
    for (const test of tests.slice(0, last + 1)) needed.add(test);
    return tests;
  };
  const skipOthers = (task: RunnerTask): boolean => {
    const isNeeded =
      task.type === "test" ? needed.has(task) : task.tasks.filter(skipOthers).length > 0;
    if (!isNeeded && task.mode === "run") task.mode = "skip";
    return isNeeded;
  };
  select(suite);
  skipOthers(suite);
}
