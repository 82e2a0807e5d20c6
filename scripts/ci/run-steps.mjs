// Schedules steps and records their results.
import { appendFileSync } from "node:fs";
import { evaluate } from "./counts.mjs";
import { runStepProcess } from "./step-process.mjs";

/**
 * @typedef {import("./suites.mjs").Step} Step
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
 * Runs the steps, and continues after a failure.
 * Foreground steps run one after the other, each together with those that name it in `beside`.
 * Background steps run one after the other at the lowest priority, so they use the CPU time that the
 * foreground spends waiting. One step at a time prints as it runs, and the others after that one.
 * @param {readonly Step[]} selected
 * @param {Options} options
 * @returns {Promise<import("./summary.mjs").StepResult[]>}
 */
export async function runSteps(selected, options) {
  const { folder, resume, write } = options;
  const steps = selected.filter(({ name }) => !(resume && folder.progress(name).passed));
  const deadlineMs = Date.now() + options.timeoutMs;
  const results = new Map();
  const deferred = [];
  const run = async (step, isLive) => {
    const heading = `\n=== ${step.name}\n`;
    if (isLive) write(heading);
    const { output, ...result } = await runStep(step, options, deadlineMs, isLive);
    results.set(step, result);
    if (!isLive) deferred.push(heading + output);
  };
  const runInOrder = async (lane, isLive) => {
    for (const step of lane) {
      if (lane.some(({ name }) => name === step.beside)) continue;
      const companions = lane.filter(({ beside }) => beside === step.name);
      await Promise.all([run(step, isLive), runInOrder(companions, false)]);
      if (isLive) write(deferred.splice(0).join(""));
    }
  };
  const foreground = steps.filter((step) => !step.background);
  const background = steps.filter((step) => step.background);
  await Promise.all([
    runInOrder(foreground, true),
    runInOrder(background, foreground.length === 0),
  ]);
  write(deferred.join(""));
  return steps.map((step) => results.get(step));
}

async function runStep(step, options, deadlineMs, isLive) {
  const { root, folder, resume, required, write } = options;
  const { name, command } = step;
  // With a new seed, a resumed run could pass without a fix for what the old one found.
  const seed = (resume ? folder.progress(name).seed : undefined) ?? options.seed;
  const log = (text) => appendFileSync(folder.file(name, "log"), text);
  const beganMs = Date.now();
  folder.recordStart(name, seed);
  log(`=== ${new Date(beganMs).toISOString()} RINGWALL_TEST_SEED=${seed} ${command}\n`);
  const finished = await runStepProcess(command, {
    root,
    environment: {
      RINGWALL_TEST_SEED: String(seed),
      RINGWALL_TEST_REPORT: folder.file(name, "jsonl"),
    },
    cleanup: step.cleanup,
    timeoutMs: Math.min((step.timeoutMinutes ?? Infinity) * 60_000, deadlineMs - beganMs),
    background: step.background === true,
    timesFile: folder.file(name, "times"),
    onOutput: (text) => {
      log(text);
      if (isLive) write(text);
    },
  });
  const result = evaluate(step, finished, required);
  folder.recordEnd(name, result.status === "ok" && result.skipped === 0);
  if (result.status === "FAILED") result.problems.push(`RINGWALL_TEST_SEED=${seed}`);
  const { output, cpuMs } = finished;
  const { times } = folder.progress(name);
  return { ...result, name, output, cpuMs, times, tookMs: Date.now() - beganMs };
}
