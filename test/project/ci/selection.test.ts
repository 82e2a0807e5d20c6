import { spawnSync } from "node:child_process";
import { mkdtempSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { describe, expect, it } from "vitest";
import { readCounts } from "../../../scripts/ci/counts.mjs";
import { ROOT } from "../../support/plane/paths.ts";

// If the option were spelled out, the core would import this file.
const TAG = "core";
const CORE = `{ tags: "${TAG}" }`;

const TAGGED = `import { beforeAll, describe, it } from "vitest";
  describe("a rule", () => {
    it.each([22, 80])("opens port %i", ${CORE}, () => {});
    it("is new", () => { throw new Error("a test without the tag ran"); });
  });
  describe("a costly setup", () => {
    beforeAll(() => { throw new Error("a hook without a tagged test ran"); });
    it("opens port 22", () => {});
  });`;

const UNTAGGED = 'throw new Error("a file without the tag was imported");';

const CHAINS = `import { describe, it } from "vitest";
  import { chained } from "${ROOT}/test/support/vitest/chained.ts";
  it("alone", () => { throw new Error("a test outside the chain ran"); });
  describe("a chain", () => {
    chained();
    let steps = 0;
    describe("its start", () => it("first", () => { steps += 1; }));
    it.skip("lacks a tool", () => { throw new Error("a skipped test ran"); });
    it("second", () => { if (steps !== 1) throw new Error("the first did not run"); });
    it("third", () => { throw new Error("a later test ran"); });
  });`;

/** Runs Vitest on files with these sources, as `.ci/run` does. */
function runVitest(sources: readonly string[], ...args: string[]) {
  const folder = mkdtempSync(join(tmpdir(), "list-"));
  const write = (name: string, text: string) => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  const include = sources.map((text, index) => relative(ROOT, write(`${index}.test.ts`, text)));
  const config = write(
    "vitest.config.mts",
    `import { defineSuite } from "${ROOT}/test/support/suite-config.ts";
     export default defineSuite(${JSON.stringify({ include, isolate: false, maxWorkers: 1 })});`,
  );
  const env = { ...process.env, NO_COLOR: "1", RINGWALL_TEST_REPORT: write("report", "") };
  const vitest = [join(ROOT, "node_modules/vitest/vitest.mjs"), "run", "--config", config, ...args];
  const { status, stdout, stderr } = spawnSync(process.execPath, vitest, { env, encoding: "utf8" });
  return { status, output: stdout + stderr };
}

describe("a test that -t chooses", () => {
  it("runs after those before it in its chain, and with no others", () => {
    const { status, output } = runVitest([CHAINS, CHAINS], "-t", "second", "--reporter=dot");
    expect(output).toMatch(/Tests {2}4 passed \| 6 skipped \(10\)/);
    expect(status).toBe(0);
  });

  it("follows a chain that is the whole file", () => {
    const whole = CHAINS.replace(/it\("alone".*/, 'chained(); it("first of all", () => {});');
    const { status, output } = runVitest([whole, whole], "-t", "its start");
    expect(output).toMatch(/Tests {2}4 passed \| 6 skipped \(10\)/);
    expect(status).toBe(0);
  });
});

describe("the tag core", () => {
  const runCore = (...sources: string[]) => runVitest(sources, "--tags-filter=core");

  it("leaves out each other file, test and hook, without a skip", () => {
    const { status, output } = runCore(TAGGED, UNTAGGED);
    expect(readCounts(output)).toEqual({ passed: 2, failed: 0, skipped: 0 });
    expect(status).toBe(0);
  });

  it("counts and names a tagged test that skips itself", () => {
    const { output } = runCore(
      `${TAGGED} it.skipIf(true)("needs root", ${CORE}, () => {});
       describe.skip("Docker", () => it("starts", ${CORE}, () => {}));
       it("needs a browser", ${CORE}, ({ skip }) => skip("no Chromium"));`,
    );
    expect(readCounts(output)).toEqual({ passed: 2, failed: 0, skipped: 3 });
    expect(output).toMatch(/^skipped: .*0\.test\.ts > needs root$/m);
    expect(output).toMatch(/^skipped: .* > needs a browser \(no Chromium\)$/m);
  });

  it("fails the run if no file has it", () => {
    const { status, output } = runCore(UNTAGGED);
    expect(output).toContain("No test files found");
    expect(status).toBe(1);
  });
});
