// Schedules suites and records their results. Plain JavaScript that runs on Node 20.
import { appendFileSync } from "node:fs";
import { evaluate } from "./counts.mjs";
import { runSuiteProcess } from "./suite-process.mjs";

/**
 * @typedef {import("./suites.mjs").Suite} Suite
 * @typedef {object} Options
 * @property {string} root
 * @property {import("./result-folder.mjs").ResultFolder} folder
 * @property {number} seed
 * @property {boolean} resume Runs only what has not passed, with the seed of its earlier run.
 * @property {boolean} required A skip is a failure.
 * @property {number} timeoutMs The limit for the whole run.
 * @property {(text: string) => void} write
 */

/**
 * Runs the suites, and continues after a failure.
 * Foreground suites run one after the other, each together with those that name it in `beside`.
 * Background suites run one after the other at the lowest priority, so they use the CPU time that the
 * foreground spends waiting. One suite at a time prints as it runs, and the others after that one.
 * @param {readonly Suite[]} selected
 * @param {Options} options
 * @returns {Promise<import("./summary.mjs").SuiteResult[]>}
 */
export async function runSuites(selected, options) {
  const { folder, resume, write } = options;
  const suites = selected.filter(({ name }) => !(resume && folder.progress(name).passed));
  const deadlineMs = Date.now() + options.timeoutMs;
  const results = new Map();
  const deferred = [];
  const run = async (suite, isLive) => {
    const heading = `\n=== ${suite.name}\n`;
    if (isLive) write(heading);
    const { output, ...result } = await runSuite(suite, options, deadlineMs, isLive);
    results.set(suite, result);
    if (!isLive) deferred.push(heading + output);
  };
  const runInOrder = async (lane, isLive) => {
    for (const suite of lane) {
      if (lane.some(({ name }) => name === suite.beside)) continue;
      const companions = lane.filter(({ beside }) => beside === suite.name);
      await Promise.all([run(suite, isLive), runInOrder(companions, false)]);
      if (isLive) write(deferred.splice(0).join(""));
    }
  };
  const foreground = suites.filter((suite) => !suite.background);
  const background = suites.filter((suite) => suite.background);
  await Promise.all([
    runInOrder(foreground, true),
    runInOrder(background, foreground.length === 0),
  ]);
  write(deferred.join(""));
  return suites.map((suite) => results.get(suite));
}

async function runSuite(suite, options, deadlineMs, isLive) {
  const { root, folder, resume, required, write } = options;
  const { name, command } = suite;
  // With a new seed, a resumed run could pass without a fix for what the old one found.
  const seed = (resume ? folder.progress(name).seed : undefined) ?? options.seed;
  const log = (text) => appendFileSync(folder.file(name, "log"), text);
  const beganMs = Date.now();
  folder.recordStart(name, seed);
  log(`=== ${new Date(beganMs).toISOString()} RINGWALL_TEST_SEED=${seed} ${command}\n`);
  const finished = await runSuiteProcess(command, {
    root,
    environment: {
      RINGWALL_TEST_SEED: String(seed),
      RINGWALL_TEST_REPORT: folder.file(name, "jsonl"),
    },
    cleanup: suite.cleanup,
    timeoutMs: Math.min((suite.timeoutMinutes ?? Infinity) * 60_000, deadlineMs - beganMs),
    background: suite.background === true,
    timesFile: folder.file(name, "times"),
    onOutput: (text) => {
      log(text);
      if (isLive) write(text);
    },
  });
  const result = evaluate(suite, finished, required);
  folder.recordEnd(name, result.status === "ok" && result.skipped === 0);
  if (result.status === "FAILED") result.problems.push(`RINGWALL_TEST_SEED=${seed}`);
  const { output, cpuMs } = finished;
  const { times } = folder.progress(name);
  return { ...result, name, output, cpuMs, times, tookMs: Date.now() - beganMs };
}
