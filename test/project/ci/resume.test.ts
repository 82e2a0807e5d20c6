import { execSync } from "node:child_process";
import { describe, expect, it } from "vitest";
import { ResultFolder } from "../../../scripts/ci/result-folder.mjs";
import { describePending } from "../../../scripts/ci/summary.mjs";
import { COMMIT, newCheckout, runInCheckout } from "./run-in-checkout.mjs";

const PASSES = { command: "echo '1 passed, 0 failed'" };

function pending(root, count = 1) {
  const steps = Array.from({ length: count }, (_, index) => ({ name: `step-${index}` }));
  return describePending(steps, new ResultFolder(root, "full")).join("\n");
}

describe("the full tier on one commit", () => {
  it("resumes with what has not passed, and repeats the seed of a killed run", async () => {
    const root = newCheckout();
    await runInCheckout([PASSES, { command: "kill -9 0" }], { root, seed: 7 });
    expect(pending(root, 3)).toMatch(/^1 of 3 .*\n.*\n {2}step-1\n {2}step-2$/);

    const echoes = { command: `${PASSES.command}; echo "seed $RINGWALL_TEST_SEED runs"` };
    const resumed = await runInCheckout([echoes, echoes, echoes], { root, seed: 8, resume: true });
    expect(resumed.output.match(/^seed.*/gm)).toEqual(["seed 7 runs", "seed 8 runs"]);
    expect(pending(root, 3)).toMatch(/^3 of 3 steps have passed the full tier on \w+\.$/);
  });

  it.each([
    ["failed after an earlier pass", "false"],
    ["skipped a test", "echo '1 passed, 0 failed, 1 skipped'"],
    ["ran while a file changed", `touch changed; ${PASSES.command}`],
  ])("does not count a step that %s", async (_, command) => {
    const root = newCheckout();
    await runInCheckout([PASSES], { root });
    expect(pending(root)).toMatch(/^1 of 1/);
    await runInCheckout([{ command }], { root, required: false });
    execSync("rm -f changed", { cwd: root });
    expect(pending(root)).toMatch(/^0 of 1/);
  });

  it("counts nothing for uncommitted changes, or for the next commit", async () => {
    const root = newCheckout();
    await runInCheckout([PASSES], { root });
    execSync("touch changed", { cwd: root });
    await runInCheckout([PASSES], { root });
    expect(pending(root)).toContain("uncommitted changes");
    execSync(COMMIT, { cwd: root });
    expect(pending(root)).toMatch(/^0 of 1/);
  });
});
