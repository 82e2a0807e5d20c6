// `.ci/run [NAME…]` runs the suites of ci/suites.mjs.
import "./require-node.mjs";
import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { cpus } from "node:os";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { addCounts, formatCounts } from "./ci/counts.mjs";
import { lockMachine } from "./ci/machine-lock.mjs";
import { ResultFolder } from "./ci/result-folder.mjs";
import { runSteps } from "./ci/run-steps.mjs";
import { selectSteps, stepsOfTier } from "./ci/select-steps.mjs";
import { killRunningSteps, runAttached } from "./ci/step-process.mjs";
import { SUITES } from "./ci/suites.mjs";
import { describePending, summarize } from "./ci/summary.mjs";
import { installServers, installSystemPackages } from "./ci/system-packages.mjs";

/** A run that hangs still ends in time to print its results. */
const RUN_TIMEOUT_MINUTES = { core: 85, full: 300 };
const CORE_SEED = 1;
const DRAWN_SEEDS = [1000, 1_000_000];

const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** @type {(suite: import("./ci/suites.mjs").Suite) => string} */
function describeSuite({ name, needs, steps, onlyByName }) {
  const lines = steps.map(
    (step) =>
      `  ${step.core === undefined ? " " : "*"} ${step.name.padEnd(16)}${step.description}\n`,
  );
  return `${name}: needs ${needs}${onlyByName ? "; runs only by name" : ""}\n${lines.join("")}`;
}

const USAGE = `Usage: .ci/run [--full | --resume | --pending] [--except] [NAME...]
       .ci/run STEP -- [ARGUMENT...]

Runs the core: of all suites, of the named suites and steps, or with --except
of all others. With CI=true, a skip is a failure.
The second form runs one step with your own arguments and no time limit.

  --full          run all tests, with a new seed
  --resume        run the steps that have not passed the full tier on this commit
  --pending       list those, and exit with 1 if there are any

The suites and their steps. A step with * has tests in the core.

${SUITES.map(describeSuite).join("")}`;

const write = (text) => process.stdout.write(text);
const print = (lines) => write(`${lines.join("\n")}\n`);

async function main(args) {
  const selection = selectSteps(SUITES, args);
  switch (selection.kind) {
    case "help":
      write(USAGE);
      return 0;
    case "error":
      process.stderr.write(`${selection.message}\n\n${USAGE}`);
      return 2;
    case "pending": {
      const folder = new ResultFolder(root, "full");
      print(describePending(selection.steps, folder));
      const hasPassed = ({ name }) => folder.commit !== undefined && folder.progress(name).passed;
      return selection.steps.every(hasPassed) ? 0 : 1;
    }
    default:
      return await run(selection);
  }
}

async function run({ steps, tier, resume, ownArguments }) {
  const seed = chooseSeed(tier);
  if (!Number.isSafeInteger(seed) || seed < 0)
    return refuse("RINGWALL_TEST_SEED is no whole number");
  if (resume && new ResultFolder(root, tier).commit === undefined)
    return refuse("--resume needs a checkout without uncommitted changes");
  // Background steps have no deadlines, and yield the CPU.
  if (ownArguments === undefined && steps.some(({ background }) => !background))
    await lockMachine("ringwall-ci", () => print(["Waiting for another .ci/run on this machine."]));
  const began = { ms: Date.now(), cpuMs: machineCpuMs() };
  if (!setUp(steps)) {
    print(["FAILED to install what the steps need", "0 passed, 1 failed"]);
    return 1;
  }
  process.env.RINGWALL_TEST_SEED = String(seed);
  if (tier === "full" && !resume) print([`RINGWALL_TEST_SEED=${seed}`]);
  if (ownArguments !== undefined) return runAttached(steps[0].command, ownArguments, root);
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.once(signal, () => {
      killRunningSteps();
      process.exit(130);
    });
  }
  const folder = new ResultFolder(root, tier);
  folder.create();
  const required = !["", "0", "false"].includes(process.env.CI ?? "");
  const timeoutMs = RUN_TIMEOUT_MINUTES[tier] * 60_000;
  const options = { root, folder, seed, resume, required, timeoutMs, write };
  const results = await runSteps(steps, options);
  const times = { tookMs: Date.now() - began.ms, machineCpuMs: machineCpuMs() - began.cpuMs };
  const fullTier = stepsOfTier(SUITES, "full");
  const total = addCounts(results);
  print([
    ...summarize(results, { tier, ...times, logs: folder.path }),
    ...(tier === "full" ? describePending(fullTier, folder) : []),
    formatCounts(total),
  ]);
  return total.failed === 0 ? 0 : 1;
}

function refuse(message) {
  process.stderr.write(`${message}\n`);
  return 2;
}

function chooseSeed(tier) {
  const { RINGWALL_TEST_SEED: given } = process.env;
  if (given) return Number(given);
  return tier === "full" ? randomInt(...DRAWN_SEEDS) : CORE_SEED;
}

function setUp(steps) {
  if (!installSystemPackages(steps.flatMap(({ packages = [] }) => packages))) return false;
  if (!installServers(steps.flatMap(({ servers = [] }) => servers))) return false;
  const options = { cwd: root, stdio: "inherit" };
  return spawnSync(process.execPath, ["scripts/bootstrap.mjs", "setup"], options).status === 0;
}

/** Includes the containers and daemons that are no child of a step. */
function machineCpuMs() {
  return cpus().reduce(
    (sum, { times }) => sum + times.user + times.nice + times.sys + times.irq,
    0,
  );
}

process.exitCode = await main(process.argv.slice(2));
