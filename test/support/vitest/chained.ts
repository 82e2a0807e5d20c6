import { TestRunner } from "vitest";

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
