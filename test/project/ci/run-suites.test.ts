import { existsSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { runSuites } from "../../../scripts/ci/run-suites.mjs";

async function run(suites, { required = true, timeoutMs = 120_000 } = {}) {
  let output = "";
  const passed = await runSuites(
    suites.map((suite, index) => ({ name: `suite-${index}`, ...suite })),
    {
      root: mkdtempSync(join(tmpdir(), "ci-")),
      required,
      timeoutMs,
      write: (text) => {
        output += text;
      },
    },
  );
  return { passed, output, lastLine: output.trimEnd().split("\n").at(-1) };
}

const prints = (text) => ({ command: `printf '%s\\n' '${text}'` });

describe("the CI runner", () => {
  it("adds up the counts of vitest, of plain suites and of single checks", async () => {
    const suites = [
      prints(" Test Files  2 passed (2)\n      Tests  7 passed (7)"),
      prints("2 passed, 0 failed\n3 passed, 0 failed"),
      { command: "true", singleCheck: true },
    ];
    expect(await run(suites)).toMatchObject({ passed: true, lastLine: "13 passed, 0 failed" });
  });

  it.each([
    ["a whole suite", "skipped: no engine\n0 passed, 0 failed, 1 skipped", "0 passed", 1],
    ["all vitest tests", "      Tests  4 skipped (4)", "0 passed", 4],
    ["one vitest test", "      Tests  3 passed | 1 skipped (4)", "3 passed", 1],
  ])("reports a skip of %s, and fails on it in CI", async (_, text, passed, skipped) => {
    expect(await run([prints(text)], { required: false })).toMatchObject({
      passed: true,
      lastLine: `${passed}, 0 failed, ${skipped} skipped`,
    });
    expect(await run([prints(text)])).toMatchObject({
      passed: false,
      lastLine: `${passed}, 1 failed, ${skipped} skipped`,
    });
  });

  it.each(["", "0 passed, 0 failed"])("fails a suite that ran no test: %j", async (text) => {
    const { passed, output } = await run([prints(text)], { required: false });
    expect(passed).toBe(false);
    expect(output).toContain("the suite ran no test");
  });

  it("fails on the exit code or on the counts, and continues with the next suite", async () => {
    const suites = [
      { command: "echo '1 passed, 0 failed'; exit 3" },
      prints("FAILED the second check\n1 passed, 2 failed"),
      prints("1 passed, 0 failed"),
    ];
    const { passed, output, lastLine } = await run(suites);
    expect([passed, lastLine]).toEqual([false, "3 passed, 3 failed"]);
    expect(output).toMatch(/suite-1 +1 passed, 2 failed\n +FAILED the second check/);
  });

  it("cleans up after a suite that was killed", async () => {
    const marker = join(mkdtempSync(join(tmpdir(), "ci-")), "cleaned");
    await run([{ command: "sleep 1000", cleanup: `touch ${marker}` }], { timeoutMs: 50 });
    expect(existsSync(marker)).toBe(true);
  });

  it("kills a suite that hangs", async () => {
    const { passed, output } = await run([{ command: "sleep 1000" }], { timeoutMs: 50 });
    expect(passed).toBe(false);
    expect(output).toContain("timed out");
  });

  it("runs a suite alone if the one that it overlaps is not selected", async () => {
    const suites = [{ ...prints("1 passed, 0 failed"), beside: "absent" }];
    expect(await run(suites)).toMatchObject({ passed: true, lastLine: "1 passed, 0 failed" });
  });

  it.each([{ background: true }, { beside: "suite-0" }])(
    "overlaps a suite with %j, and prints its output afterwards",
    async (overlap) => {
      const suites = [
        { command: "until [ -e started ]; do sleep 0.05; done; echo '1 passed, 0 failed'" },
        { command: "echo '2 passed, 0 failed'; touch started", ...overlap },
      ];
      const { passed, output } = await run(suites);
      expect(passed).toBe(true);
      expect(output).toContain("suite-0\n1 passed, 0 failed\n\n=== suite-1\n2 passed, 0 failed\n");
    },
  );
});
