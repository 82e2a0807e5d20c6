import type { RunnerTask, RunnerTestFile } from "vitest";

/**
 * Removes the tests that no title matches, and fails the file if a title matches no test. Vitest's own
 * filters would report them as skipped, and in the core a skip must mean that the machine lacks something.
 */
export function keepListed(file: RunnerTestFile, titles: readonly string[]): void {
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
