// `.ci/run [NAME…]` runs all suites or the named ones. Plain JavaScript that runs on Node 20.
import { spawnSync } from "node:child_process";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { runSuites } from "./ci/run-suites.mjs";
import { selectSuites } from "./ci/select-suites.mjs";
import { killRunningSuites, runAttached } from "./ci/suite-process.mjs";
import { SUITES } from "./ci/suites.mjs";
import { installSystemPackages } from "./ci/system-packages.mjs";

/** A run that hangs still ends in time to print its results. */
const RUN_TIMEOUT_MINUTES = { core: 85, full: 300 };

const list = (only) =>
  SUITES.filter((suite) => suite.only === only)
    .map(({ name, description }) => `  ${name.padEnd(16)}${description}\n`)
    .join("");

const USAGE = `Usage: .ci/run [--full] [--except] [NAME...]
       .ci/run [--full] NAME -- [ARGUMENT...]

Runs the core of all suites, of the named ones, or with --except of all but the
named ones. --full adds their long tests. With CI=true, a skip is a failure.
The second form runs one suite with your own arguments and no time limit.

${list(undefined)}
Only with --full, or by name:
${list("full")}
Only by name:
${list("named")}`;

async function main(args) {
  const selection = selectSuites(SUITES, args);
  if (selection.kind === "help") {
    process.stdout.write(USAGE);
    return 0;
  }
  if (selection.kind === "error") {
    process.stderr.write(`${selection.message}\n\n${USAGE}`);
    return 2;
  }
  const { suites, tier, ownArguments } = selection;
  const root = dirname(dirname(fileURLToPath(import.meta.url)));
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
  // A user's own arguments may name a file that the core tier omits.
  if (tier === "full" || ownArguments === undefined) process.env.RINGWALL_TEST_TIER = tier;
  if (ownArguments !== undefined) return runAttached(suites[0].command, ownArguments, root);
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.once(signal, () => {
      killRunningSuites();
      process.exit(130);
    });
  }
  const passed = await runSuites(suites, {
    root,
    required: !["", "0", "false"].includes(process.env.CI ?? ""),
    timeoutMs: RUN_TIMEOUT_MINUTES[tier] * 60_000,
    write: (text) => process.stdout.write(text),
  });
  return passed ? 0 : 1;
}

process.exitCode = await main(process.argv.slice(2));
