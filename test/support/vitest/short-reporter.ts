import { DefaultReporter, type TestModule } from "vitest/node";

/** Prints only the files with a failure or a skip, and the totals. A terminal also shows the progress. */
export class ShortReporter extends DefaultReporter {
  protected override printTestModule(module: TestModule): void {
    const hasSkips = [...module.children.allTests("skipped")].length > 0;
    if (module.state() === "failed" || hasSkips) super.printTestModule(module);
  }
}
