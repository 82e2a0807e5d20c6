import { inject, type RunnerTestFile, TestRunner } from "vitest";
import { keepMatching } from "./chained.ts";
import { keepListed } from "./listed-tests.ts";

declare module "vitest" {
  export interface ProvidedContext {
    /** The titles of the tests to run, by file. Default: all tests. */
    listedTests?: Record<string, readonly string[]>;
  }
}

/** Chooses the tests of each file: by the core's list, and by `-t`. */
export default class Runner extends TestRunner {
  declare onCollected: (files: RunnerTestFile[]) => unknown;
  #isHooked = false;

  // Vitest replaces `onCollected` with a function that reports the tests before it calls a subclass.
  onBeforeCollect(): void {
    if (this.#isHooked) return;
    this.#isHooked = true;
    // After Vitest's own filter, a test that it left out would look like one that skips itself.
    const pattern = this.config.testNamePattern;
    if (pattern) this.config = { ...this.config, testNamePattern: undefined };
    const report = this.onCollected;
    this.onCollected = (files) => {
      const listed = inject("listedTests");
      for (const file of files) {
        if (listed !== undefined) keepListed(file, listed[file.name] ?? []);
        if (pattern && file.result?.state !== "fail") keepMatching(file, pattern);
      }
      return report(files);
    };
  }
}
