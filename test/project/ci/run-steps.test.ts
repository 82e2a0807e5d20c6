import { existsSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { summarize } from "../../../scripts/ci/summary.mjs";
import { runInCheckout as run } from "./run-in-checkout.mjs";

const prints = (text) => ({ command: `printf '%s\\n' '${text}'` });

describe("the CI runner", () => {
  it("adds up the counts of vitest, of plain steps and of single checks", async () => {
    const steps = [
      prints(
        " Test Files  2 passed (2)\n      Tests  7 passed | 2 skipped (9)\n7 passed, 0 failed",
      ),
      prints("2 passed, 0 failed\n3 passed, 0 failed"),
      { command: "true", singleCheck: true },
    ];
    expect(await run(steps)).toMatchObject({ passed: true, lastLine: "13 passed, 0 failed" });
  });

  it.each([
    ["a whole step", "skipped: no engine\n0 passed, 0 failed, 1 skipped", "0 passed", 1],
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

  it.each(["", "0 passed, 0 failed"])("fails a step that ran no test: %j", async (text) => {
    const { passed, output } = await run([prints(text)], { required: false });
    expect(passed).toBe(false);
    expect(output).toContain("the step ran no test");
  });

  it("fails on the exit code or on the counts, and continues with the next step", async () => {
    const steps = [
      { command: "echo '1 passed, 0 failed'; exit 3" },
      prints("FAILED the second check\n1 passed, 2 failed"),
      prints("1 passed, 0 failed"),
    ];
    const { passed, output, lastLine } = await run(steps);
    expect([passed, lastLine]).toEqual([false, "3 passed, 3 failed"]);
    expect(output).toMatch(/step-1 +1 passed, 2 failed\n +FAILED the second check/);
  });

  it("cleans up after a step that was killed", async () => {
    const marker = join(mkdtempSync(join(tmpdir(), "ci-")), "cleaned");
    await run([{ command: "sleep 1000", cleanup: `touch ${marker}` }], { timeoutMs: 50 });
    expect(existsSync(marker)).toBe(true);
  });

  it("kills a step that hangs", async () => {
    const { passed, output } = await run([{ command: "sleep 1000" }], { timeoutMs: 50 });
    expect(passed).toBe(false);
    expect(output).toContain("timed out");
  });

  it("keeps the whole log of a step, however long", async () => {
    const command = "echo first; seq 100000; echo '1 passed, 0 failed'";
    const { folder } = await run([{ command, background: true }, prints("1 passed, 0 failed")]);
    const log = readFileSync(folder.file("step-0", "log"), "utf8");
    expect(log).toMatch(/^=== .* RINGWALL_TEST_SEED=1 echo first.*\nfirst\n1\n2\n/);
    expect(log).toMatch(/\n100000\n1 passed, 0 failed\n$/);
  });

  it("counts the CPU time of a step's child processes", async () => {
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

  it("runs a step alone if the one that it overlaps is not selected", async () => {
    const steps = [{ ...prints("1 passed, 0 failed"), beside: "absent" }];
    expect(await run(steps)).toMatchObject({ passed: true, lastLine: "1 passed, 0 failed" });
  });

  it.each([{ background: true }, { beside: "step-0" }])(
    "overlaps a step with %j, and prints its output afterwards",
    async (overlap) => {
      const steps = [
        { command: "until [ -e started ]; do sleep 0.05; done; echo '1 passed, 0 failed'" },
        { command: "echo '2 passed, 0 failed'; touch started", ...overlap },
      ];
      const { passed, output } = await run(steps);
      expect(passed).toBe(true);
      expect(output).toContain("step-0\n1 passed, 0 failed\n\n=== step-1\n2 passed, 0 failed\n");
    },
  );
});
