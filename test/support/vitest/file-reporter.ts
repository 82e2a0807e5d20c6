import { appendFileSync } from "node:fs";
import { relative } from "node:path";
import type { Reporter, TestCase, TestModule, TestSpecification, Vitest } from "vitest/node";

const ERROR_CHARACTERS = 4000;

/**
 * Appends a line of JSON for each test file as it is planned and as it ends, so that `.ci/run` knows
 * the slowest files, and what an interrupted suite has left. `scripts/ci/result-folder.mjs` reads them.
 */
export class FileReporter implements Reporter {
  readonly #path: string;
  #vitest: Vitest | undefined;
  readonly #queuedAtMs = new Map<string, number>();

  constructor(path: string) {
    this.#path = path;
  }

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestRunStart(specifications: readonly TestSpecification[]): void {
    for (const { moduleId, project } of specifications)
      this.#append({ file: relative(project.config.root, moduleId), passed: false });
  }

  onTestModuleQueued({ moduleId }: TestModule): void {
    this.#queuedAtMs.set(moduleId, performance.now());
  }

  /** Vitest prints errors only at its end, which a long suite that is interrupted never reaches. */
  onTestCaseResult(test: TestCase): void {
    for (const { stack, message, diff = "", cause } of test.result().errors ?? []) {
      const reason = cause?.message === undefined ? "" : `caused by: ${cause.message}\n`;
      const text = `${stack ?? message}\n${reason}${diff}`.slice(0, ERROR_CHARACTERS);
      this.#vitest?.logger.log(
        `error in ${test.module.relativeModuleId} > ${test.fullName}\n${text}`,
      );
    }
  }

  onTestModuleEnd(module: TestModule): void {
    const tests = [...module.children.allTests()];
    // An unhandled error belongs to no file, so it counts against every file that ends after it.
    const passed =
      module.state() === "passed" &&
      tests.every((test) => test.result().state === "passed") &&
      this.#vitest?.state.getUnhandledErrors().length === 0;
    const now = performance.now();
    this.#append({
      file: module.relativeModuleId,
      passed,
      tookMs: Math.round(now - (this.#queuedAtMs.get(module.moduleId) ?? now)),
      tests: tests.map((test) => [test.fullName, Math.round(test.diagnostic()?.duration ?? 0)]),
    });
  }

  #append(record: object): void {
    appendFileSync(this.#path, `${JSON.stringify(record)}\n`);
  }
}
