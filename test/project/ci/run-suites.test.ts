import { existsSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { summarize } from "../../../scripts/ci/summary.mjs";
import { runInCheckout as run } from "./run-in-checkout.mjs";

const prints = (text) => ({ command: `printf '%s\\n' '${text}'` });

describe("the CI runner", () => {
  it("adds up the counts of vitest, of plain suites and of single checks", async () => {
    const suites = [
      prints(
        " Test Files  2 passed (2)\n      Tests  7 passed | 2 skipped (9)\n7 passed, 0 failed",
      ),
      prints("2 passed, 0 failed\n3 passed, 0 failed"),
      { command: "true", singleCheck: true },
    ];
    expect(await run(suites)).toMatchObject({ passed: true, lastLine: "13 passed, 0 failed" });
  });

  it.each([
    ["a whole suite", "skipped: no engine\n0 passed, 0 failed, 1 skipped", "0 passed", 1],
    ["one test", "3 passed, 0 failed, 1 skipped", "3 passed", 1],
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

  it("keeps the whole log of a suite, however long", async () => {
    const command = "echo first; seq 100000; echo '1 passed, 0 failed'";
    const { folder } = await run([{ command, background: true }, prints("1 passed, 0 failed")]);
    const log = readFileSync(folder.file("suite-0", "log"), "utf8");
    expect(log).toMatch(/^=== .* RINGWALL_TEST_SEED=1 echo first.*\nfirst\n1\n2\n/);
    expect(log).toMatch(/\n100000\n1 passed, 0 failed\n$/);
  });

  it("counts the CPU time of a suite's child processes", async () => {
    const busy = `${process.execPath} -e "while (process.cpuUsage().user < 300_000);"`;
    const { results } = await run([{ command: `(${busy}); true`, singleCheck: true }]);
    expect(results[0].cpuMs).toBeGreaterThanOrEqual(250);
  });

  it("names the ten slowest files, and warns only of a core that takes over 35 minutes", () => {
    const times = Array.from({ length: 12 }, (_, n) => ({ file: `file-${n}`, tookMs: n * 1000 }));
    const counts = { status: "ok", passed: 1, failed: 0, skipped: 0, problems: [] };
    const results = [{ ...counts, name: "slow", tookMs: 9000, cpuMs: 4000, times }];
    const summary = (tier, minutes) =>
      summarize(results, { tier, tookMs: minutes * 60_000, machineCpuMs: 0, logs: "" }).join("\n");
    expect(summary("core", 35).match(/file-\d+/g)).toEqual(
      times
        .slice(2)
        .toReversed()
        .map(({ file }) => file),
    );
    expect(summary("core", 35)).toMatch(/ok +9 s +4 s +slow +1 passed/);
    expect(summary("core", 36)).toContain("WARNING");
    expect(summary("core", 35) + summary("full", 200)).not.toContain("WARNING");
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
