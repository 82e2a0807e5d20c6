// `.ci/run [NAME…]` runs all suites or the named ones. Plain JavaScript that runs on Node 20.
import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { cpus } from "node:os";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { addCounts, formatCounts } from "./ci/counts.mjs";
import { lockMachine } from "./ci/machine-lock.mjs";
import { ResultFolder } from "./ci/result-folder.mjs";
import { runSuites } from "./ci/run-suites.mjs";
import { selectSuites } from "./ci/select-suites.mjs";
import { killRunningSuites, runAttached } from "./ci/suite-process.mjs";
import { SUITES } from "./ci/suites.mjs";
import { describePending, summarize } from "./ci/summary.mjs";
import { installServers, installSystemPackages } from "./ci/system-packages.mjs";

/** A run that hangs still ends in time to print its results. */
const RUN_TIMEOUT_MINUTES = { core: 85, full: 300 };
const CORE_SEED = 1;
const DRAWN_SEEDS = [1000, 1_000_000];

const root = dirname(dirname(fileURLToPath(import.meta.url)));

const describe = (isShown) =>
  SUITES.filter(isShown)
    .map(({ name, description }) => `  ${name.padEnd(16)}${description}\n`)
    .join("");

const USAGE = `Usage: .ci/run [--full | --resume | --pending] [--except] [NAME...]
       .ci/run NAME -- [ARGUMENT...]

Runs the core: in all suites, in the named ones, or
with --except in all others. With CI=true, a skip is a failure.
The second form runs one suite with your own arguments and no time limit.

  --full          run all tests of the suites, with a new seed
  --resume        run what has not passed the full tier on this commit
  --pending       list that, and exit with 1 if there is any

${describe(({ core }) => core !== undefined)}
Only with --full, or by name:
${describe(({ core, onlyByName }) => core === undefined && !onlyByName)}
Only by name:
${describe(({ onlyByName }) => onlyByName)}`;

const write = (text) => process.stdout.write(text);
const print = (lines) => write(`${lines.join("\n")}\n`);

async function main(args) {
  const selection = selectSuites(SUITES, args);
  switch (selection.kind) {
    case "help":
      write(USAGE);
      return 0;
    case "error":
      process.stderr.write(`${selection.message}\n\n${USAGE}`);
      return 2;
    case "pending": {
      const folder = new ResultFolder(root, "full");
      print(describePending(selection.suites, folder));
      const hasPassed = ({ name }) => folder.commit !== undefined && folder.progress(name).passed;
      return selection.suites.every(hasPassed) ? 0 : 1;
    }
    default:
      return await run(selection);
  }
}

async function run({ suites, tier, resume, ownArguments }) {
  const seed = chooseSeed(tier);
  if (!Number.isSafeInteger(seed) || seed < 0)
    return refuse("RINGWALL_TEST_SEED is no whole number");
  if (resume && new ResultFolder(root, tier).commit === undefined)
    return refuse("--resume needs a checkout without uncommitted changes");
  // Background suites have no deadlines, and yield the CPU.
  if (ownArguments === undefined && suites.some(({ background }) => !background))
    await lockMachine("ringwall-ci", () => print(["Waiting for another .ci/run on this machine."]));
  const began = { ms: Date.now(), cpuMs: machineCpuMs() };
  if (!setUp(suites, tier === "full" || ownArguments !== undefined)) {
    print(["FAILED to install what the suites need", "0 passed, 1 failed"]);
    return 1;
  }
  process.env.RINGWALL_TEST_SEED = String(seed);
  if (tier === "full" && !resume) print([`RINGWALL_TEST_SEED=${seed}`]);
  if (ownArguments !== undefined) return runAttached(suites[0].command, ownArguments, root);
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.once(signal, () => {
      killRunningSuites();
      process.exit(130);
    });
  }
  const folder = new ResultFolder(root, tier);
  folder.create();
  const required = !["", "0", "false"].includes(process.env.CI ?? "");
  const timeoutMs = RUN_TIMEOUT_MINUTES[tier] * 60_000;
  const options = { root, folder, seed, resume, required, timeoutMs, write };
  const results = await runSuites(suites, options);
  const times = { tookMs: Date.now() - began.ms, machineCpuMs: machineCpuMs() - began.cpuMs };
  const fullTier = SUITES.filter(({ onlyByName }) => !onlyByName);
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

function setUp(suites, isWhole) {
  if (!installSystemPackages(suites.flatMap(({ packages = [] }) => packages))) return false;
  if (isWhole && !installServers(suites.flatMap(({ servers = [] }) => servers))) return false;
  const options = { cwd: root, stdio: "inherit" };
  return spawnSync(process.execPath, ["scripts/bootstrap.mjs", "setup"], options).status === 0;
}

/** Includes the containers and daemons that are no child of a suite. */
function machineCpuMs() {
  return cpus().reduce(
    (sum, { times }) => sum + times.user + times.nice + times.sys + times.irq,
    0,
  );
}

process.exitCode = await main(process.argv.slice(2));
