import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { describe, expect, it } from "vitest";
import { parseCoreList } from "../../../scripts/ci/core-list.mjs";
import { SUITES } from "../../../scripts/ci/suites.mjs";
import { ROOT } from "../../support/plane/paths.ts";

const TESTS = `import { beforeAll, describe, it } from "vitest";
  describe("a rule", () => {
    it.each([22, 80])("opens port %i (tcp)", () => {});
    it("is new", () => { throw new Error("an unlisted test ran"); });
  });
  describe("a costly setup", () => {
    beforeAll(() => { throw new Error("an unlisted hook ran"); });
    it("opens port 22 (tcp)", () => {});
  });`;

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

/** Runs Vitest on two copies of `tests`. If there are `titles`, a list names these tests of the first. */
function runVitest(tests, { titles = [], args = [] }) {
  const folder = mkdtempSync(join(tmpdir(), "list-"));
  const write = (name, text) => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  const include = ["a.test.ts", "b.test.ts"].map((name) => relative(ROOT, write(name, tests)));
  const config = write(
    "vitest.config.mts",
    `import { defineSuite } from "${ROOT}/test/support/suite-config.ts";
     export default defineSuite(${JSON.stringify({ include, isolate: false, maxWorkers: 1 })});`,
  );
  const list = ["[suite]", include[0], ...titles.map((title) => `  ${title}`)].join("\n");
  const env = {
    ...process.env,
    NO_COLOR: "1",
    RINGWALL_TEST_LIST: titles.length > 0 ? write("list", list) : "",
    RINGWALL_TEST_REPORT: write("report", ""),
  };
  const vitest = [join(ROOT, "node_modules/vitest/vitest.mjs"), "run", "--config", config, ...args];
  const { status, stdout, stderr } = spawnSync(process.execPath, vitest, { env, encoding: "utf8" });
  const report = readFileSync(env.RINGWALL_TEST_REPORT, "utf8").trim().split("\n");
  return { status, output: stdout + stderr, passed: report.map((line) => JSON.parse(line).passed) };
}

const runListed = (titles) => runVitest(TESTS, { titles });

describe("a test that -t chooses", () => {
  it("runs after those before it in its chain, and with no others", () => {
    const { status, output } = runVitest(CHAINS, { args: ["-t", "second"] });
    expect(output).toMatch(/Tests {2}4 passed \| 6 skipped \(10\)/);
    expect(status).toBe(0);
  });

  it("follows a chain that is the whole file", () => {
    const whole = CHAINS.replace(/it\("alone".*/, 'chained(); it("first of all", () => {});');
    const { status, output } = runVitest(whole, { args: ["-t", "its start"] });
    expect(output).toMatch(/Tests {2}4 passed \| 6 skipped \(10\)/);
    expect(status).toBe(0);
  });
});

describe("the list of the core's tests", () => {
  it("leaves out each file, test and hook that it does not name, without a skip", () => {
    const { status, output, passed } = runListed(["a rule > opens port * (tcp)"]);
    expect(output).toMatch(/Test Files {2}1 passed \(1\)\s+Tests {2}2 passed \(2\)/);
    expect({ status, passed }).toEqual({ status: 0, passed: [false, true] });
  });

  it("fails if it names a test that does not exist", () => {
    const { status, output, passed } = runListed(["a rule > opens port 22 (tcp)", "port 80 (tcp)"]);
    expect(output).toContain('names "port 80 (tcp)"');
    expect({ status, passed }).toEqual({ status: 1, passed: [false, false] });
  });

  it.each([
    ["a.test.ts\n  passes", "line 1 "],
    ["[slow]\n  passes", "line 2 "],
    ["[slow]\n[slow]", "twice"],
    ["[slow]\na.test.ts", "no test of a.test.ts"],
  ])("refuses %j", (text, message) => {
    expect(() => parseCoreList(text)).toThrow(message);
  });

  it("names existing files for each suite of system tests, and no file whole", () => {
    const core = parseCoreList(readFileSync(join(ROOT, "test/core.txt"), "utf8"));
    const isUnlisted = ({ name, isVitest }) => isVitest && core.get(name)?.files.size === 0;
    expect(SUITES.filter(isUnlisted).map(({ name }) => name)).toEqual(["test", "integration"]);
    const entries = [...core.values()].flatMap(({ files }) => [...files]);
    const isWrong = ([file, titles]) => !existsSync(join(ROOT, file)) || titles.includes("*");
    expect(entries.filter(isWrong)).toEqual([]);
  });
});
