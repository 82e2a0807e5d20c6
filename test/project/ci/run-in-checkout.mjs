import { execSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addCounts, formatCounts } from "../../../scripts/ci/counts.mjs";
import { ResultFolder } from "../../../scripts/ci/result-folder.mjs";
import { runSteps } from "../../../scripts/ci/run-steps.mjs";
import { summarize } from "../../../scripts/ci/summary.mjs";

export const COMMIT =
  "git add -A; git -c user.name=t -c user.email=t@example.com commit -qm change";

/** Returns a new repository with one commit. */
export function newCheckout() {
  const root = mkdtempSync(join(tmpdir(), "ci-"));
  execSync(`git init -q; printf '.ci\\nignored*\\n' >.gitignore; ${COMMIT}`, { cwd: root });
  return root;
}

/** Runs steps as `.ci/run --full` does, and names them step-0, step-1 and so on. */
export async function runInCheckout(steps, { root = newCheckout(), ...options } = {}) {
  let output = "";
  const folder = new ResultFolder(root, "full");
  folder.create();
  const results = await runSteps(
    steps.map((step, index) => ({ name: `step-${index}`, ...step })),
    {
      root,
      folder,
      seed: 1,
      resume: false,
      required: true,
      timeoutMs: 120_000,
      write: (text) => {
        output += text;
      },
      ...options,
    },
  );
  output += summarize(results, { tier: "full", tookMs: 0, machineCpuMs: 0, logs: "" }).join("\n");
  const total = addCounts(results);
  return { passed: total.failed === 0, lastLine: formatCounts(total), output, results, folder };
}
