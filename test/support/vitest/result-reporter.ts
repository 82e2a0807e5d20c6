import { appendFileSync } from "node:fs";
import type { Reporter, TestCase, TestModule, Vitest } from "vitest/node";

const ERROR_CHARACTERS = 4000;

/**
 * Reports to `.ci/run`. It prints the counts, and appends a line of JSON with each file's times.
 * Vitest's own totals count a test outside the core as skipped. Here a skip means that the machine
 * lacks something.
 */
export class ResultReporter implements Reporter {
  readonly #path: string;
  readonly #isCore: boolean;
  #vitest: Vitest | undefined;
  readonly #queuedAtMs = new Map<string, number>();

  constructor(path: string, isCore: boolean) {
    this.#path = path;
    this.#isCore = isCore;
  }

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestModuleQueued({ moduleId }: TestModule): void {
    this.#queuedAtMs.set(moduleId, performance.now());
  }

  /** Vitest prints errors only at its end, which a long run that is interrupted never reaches. */
  onTestCaseResult(test: TestCase): void {
    for (const { stack, message, diff = "", cause } of test.result().errors ?? []) {
      const reason = cause?.message === undefined ? "" : `caused by: ${cause.message}\n`;
      const text = `${stack ?? message}\n${reason}${diff}`.slice(0, ERROR_CHARACTERS);
      this.#vitest?.logger.log(`error in ${describeTest(test)}\n${text}`);
    }
  }

  onTestModuleEnd(module: TestModule): void {
    const now = performance.now();
    const tests = this.#selectedTests(module);
    const record = {
      file: module.relativeModuleId,
      tookMs: Math.round(now - (this.#queuedAtMs.get(module.moduleId) ?? now)),
      tests: tests.map((test) => [test.fullName, Math.round(test.diagnostic()?.duration ?? 0)]),
    };
    appendFileSync(this.#path, `${JSON.stringify(record)}\n`);
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    const counts = { passed: 0, failed: 0, skipped: 0 };
    for (const test of modules.flatMap((module) => this.#selectedTests(module))) {
      const result = test.result();
      if (result.state === "passed" || result.state === "failed") counts[result.state] += 1;
      else {
        counts.skipped += 1;
        const reason = result.state === "skipped" && result.note ? ` (${result.note})` : "";
        this.#vitest?.logger.log(`skipped: ${describeTest(test)}${reason}`);
      }
    }
    const { passed, failed, skipped } = counts;
    this.#vitest?.logger.log(`${passed} passed, ${failed} failed, ${skipped} skipped`);
  }

  #selectedTests(module: TestModule): TestCase[] {
    const tests = [...module.children.allTests()];
    return this.#isCore ? tests.filter(({ tags }) => tags.includes("core")) : tests;
  }
}

function describeTest({ module, fullName }: TestCase): string {
  return `${module.relativeModuleId} > ${fullName}`;
}
