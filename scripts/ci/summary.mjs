// Formats the end of a run's output.
import { formatCounts } from "./counts.mjs";

const SLOWEST_FILES = 10;
/** The core should take 30 minutes on two cores. A time never fails a run. */
const CORE_WARNING_MINUTES = 35;

/**
 * @typedef {import("./counts.mjs").Result & { name: string, tookMs: number, cpuMs?: number, times: { file: string, tookMs: number }[] }} StepResult
 */

/**
 * Returns the table of steps, the slowest files and the times of the whole run.
 * @param {readonly StepResult[]} results
 * @param {{ tier: "core" | "full", tookMs: number, machineCpuMs: number, logs: string }} run
 * @returns {string[]} lines
 */
export function summarize(results, { tier, tookMs, machineCpuMs, logs }) {
  const slowest = results
    .flatMap(({ times }) => times)
    .sort((a, b) => b.tookMs - a.tookMs)
    .slice(0, SLOWEST_FILES);
  return [
    ...(slowest.length > 0 ? ["", "The slowest files:"] : []),
    ...slowest.map(({ file, tookMs }) => `${seconds(tookMs)}  ${file}`),
    "",
    `${"wall".padStart(15)}${"CPU".padStart(8)}  step`,
    ...results.flatMap((result) => [
      `${result.status.padEnd(7)} ${seconds(result.tookMs)} ${seconds(result.cpuMs)}  ${result.name.padEnd(15)} ${formatCounts(result)}`,
      ...result.problems.map((problem) => `        ${problem}`),
    ]),
    "",
    `Finished in ${minutes(tookMs)} minutes, with ${minutes(machineCpuMs)} minutes of CPU time on the whole machine.`,
    `Each step's whole log is in ${logs}.`,
    ...(tier === "core" && tookMs > CORE_WARNING_MINUTES * 60_000
      ? [
          `WARNING: the core took more than ${CORE_WARNING_MINUTES} minutes. Make its slowest tests faster, or`,
          "move repeats to the full tier by removing their tag `core`.",
        ]
      : []),
  ];
}

/**
 * Says which of the steps have not passed whole on the commit.
 * @param {readonly { name: string }[]} steps
 * @param {import("./result-folder.mjs").ResultFolder} folder
 * @returns {string[]} lines
 */
export function describePending(steps, folder) {
  const { commit } = folder;
  if (commit === undefined)
    return ["The checkout has uncommitted changes, so no result counts for a commit."];
  const pending = steps.filter(({ name }) => !folder.progress(name).passed);
  const passed = `${steps.length - pending.length} of ${steps.length} steps have passed the full tier on ${commit}.`;
  if (pending.length === 0) return [passed];
  return [
    passed,
    "These have not. `.ci/run --resume` runs them:",
    ...pending.map(({ name }) => `  ${name}`),
  ];
}

function seconds(ms) {
  return (ms === undefined ? "-" : `${Math.round(ms / 1000)} s`).padStart(7);
}

function minutes(ms) {
  return (ms / 60_000).toFixed(1);
}
