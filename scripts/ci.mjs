// `.ci/run [NAME…]` runs all suites or the named ones. Plain JavaScript that runs on Node 20.
import { spawnSync } from "node:child_process";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { runSuites } from "./ci/run-suites.mjs";
import { killRunningSuites } from "./ci/suite-process.mjs";
import { SUITES } from "./ci/suites.mjs";
import { installSystemPackages } from "./ci/system-packages.mjs";

/** A run that hangs still ends in time to print its results. */
const RUN_TIMEOUT_MS = 88 * 60_000;

const USAGE = `Usage: .ci/run [--except] [NAME...]

Runs all suites, the named ones, or with --except all but the named ones.
With CI=true, a skipped test is a failure.

${SUITES.map(({ name, description }) => `  ${name.padEnd(14)}${description}\n`).join("")}`;

async function main(args) {
  const isExcept = args[0] === "--except";
  const names = isExcept ? args.slice(1) : args;
  if (names.includes("--help") || names.includes("-h")) {
    process.stdout.write(USAGE);
    return 0;
  }
  const unknown = names.filter((name) => !SUITES.some((suite) => suite.name === name));
  if (unknown.length > 0) {
    process.stderr.write(`Unknown suite: ${unknown.join(", ")}\n\n${USAGE}`);
    return 2;
  }
  const root = dirname(dirname(fileURLToPath(import.meta.url)));
  const suites = SUITES.filter(
    ({ name }) => names.length === 0 || names.includes(name) !== isExcept,
  );
  const setUp = () =>
    spawnSync(process.execPath, ["scripts/bootstrap.mjs", "setup"], {
      cwd: root,
      stdio: "inherit",
    });
  if (
    !installSystemPackages(suites.flatMap(({ packages = [] }) => packages)) ||
    setUp().status !== 0
  ) {
    process.stdout.write("FAILED to install what the suites need\n0 passed, 1 failed\n");
    return 1;
  }
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.once(signal, () => {
      killRunningSuites();
      process.exit(130);
    });
  }
  const passed = await runSuites(suites, {
    root,
    required: !["", "0", "false"].includes(process.env.CI ?? ""),
    timeoutMs: RUN_TIMEOUT_MS,
    write: (text) => process.stdout.write(text),
  });
  return passed ? 0 : 1;
}

process.exitCode = await main(process.argv.slice(2));
