import { inject, type RunnerTask, type RunnerTestFile, TestRunner } from "vitest";

declare module "vitest" {
  export interface ProvidedContext {
    /** The titles of the tests to run, by file. */
    listedTests: Record<string, readonly string[]>;
  }
}

/**
 * Runs only the listed tests of each file. It removes the others, because Vitest's own filters report
 * them as skipped, and a skip must always mean that the machine lacks something.
 */
export default class ListedRunner extends TestRunner {
  declare onCollected: (files: RunnerTestFile[]) => unknown;
  #isHooked = false;

  // Vitest replaces `onCollected` with a function that reports the tests before it calls a subclass.
  onBeforeCollect(): void {
    if (this.#isHooked) return;
    this.#isHooked = true;
    const report = this.onCollected;
    this.onCollected = (files) => {
      for (const file of files) keepListed(file, inject("listedTests")[file.name] ?? []);
      return report(files);
    };
  }
}

/** Removes the tests that no title matches, and fails the file if a title matches no test. */
function keepListed(file: RunnerTestFile, titles: readonly string[]): void {
  const patterns = titles.map((title) => ({ title, pattern: titlePattern(title) }));
  const unmatched = new Set(titles);
  const keep = (task: RunnerTask, parents: string): boolean => {
    const name = `${parents} > ${task.name}`;
    if (task.type === "suite") {
      task.tasks = task.tasks.filter((child) => keep(child, name));
      return task.tasks.length > 0;
    }
    const matching = patterns.filter(({ pattern }) => pattern.test(name));
    for (const { title } of matching) unmatched.delete(title);
    return matching.length > 0;
  };
  file.tasks = file.tasks.filter((task) => keep(task, ""));
  if (unmatched.size === 0 || file.result?.state === "fail") return;
  const errors = [...unmatched].map((title) => ({
    name: "Error",
    message: `the list of core tests names "${title}", but ${file.name} has no such test`,
  }));
  file.tasks = [];
  file.result = { state: "fail", errors };
}

/** Matches the end of a test's full name, from the start of one of its titles. */
function titlePattern(title: string): RegExp {
  const literals = title.split("*").map((part) => part.replace(/[\\^$.+?()[\]{}|]/g, "\\$&"));
  return new RegExp(` > ${literals.join(".*")}$`, "s");
}
