// Schedules suites and prints their results. Plain JavaScript that runs on Node 20.
import { evaluate, formatCounts } from "./results.mjs";
import { runSuiteProcess } from "./suite-process.mjs";

/**
 * Runs the suites, continues after a failure, and ends the output with the total counts.
 * Foreground suites run one after the other, each together with those that name it in `beside`.
 * Background suites run one after the other at the lowest priority, so they use the CPU time that the
 * foreground spends waiting.
 * @param {readonly import("./suites.mjs").Suite[]} suites
 * @param {{ root: string, required: boolean, timeoutMs: number, write: (text: string) => void }} options
 * @returns {Promise<boolean>} true if nothing failed
 */
export async function runSuites(suites, { root, required, timeoutMs, write }) {
  const startMs = Date.now();
  const results = new Map();
  const run = async (suite, deferOutput) => {
    const beganMs = Date.now();
    if (!deferOutput) write(`\n=== ${suite.name}\n`);
    const finished = await runSuiteProcess(suite.command, {
      root,
      cleanup: suite.cleanup,
      timeoutMs: Math.min(
        (suite.timeoutMinutes ?? Infinity) * 60_000,
        startMs + timeoutMs - beganMs,
      ),
      background: suite.background === true,
      onOutput: deferOutput ? () => {} : write,
    });
    results.set(suite, { ...evaluate(suite, finished, required), tookMs: Date.now() - beganMs });
    return deferOutput ? `\n=== ${suite.name}\n${finished.output}` : "";
  };
  const runInOrder = async (lane, deferOutput) => {
    let deferred = "";
    for (const suite of lane) {
      if (lane.some(({ name }) => name === suite.beside)) continue;
      const companions = lane.filter(({ beside }) => beside === suite.name);
      const outputs = await Promise.all([run(suite, deferOutput), runInOrder(companions, true)]);
      if (deferOutput) deferred += outputs.join("");
      else write(outputs.join(""));
    }
    return deferred;
  };
  const foreground = suites.filter((suite) => !suite.background);
  const background = suites.filter((suite) => suite.background);
  const [, deferred] = await Promise.all([
    runInOrder(foreground, false),
    runInOrder(background, foreground.length > 0),
  ]);
  write(`${deferred}\n`);

  const total = { passed: 0, failed: 0, skipped: 0 };
  for (const suite of suites) {
    const result = results.get(suite);
    for (const key of Object.keys(total)) total[key] += result[key];
    const time = `${Math.round(result.tookMs / 1000)} s`.padStart(7);
    write(`${result.status.padEnd(7)} ${time}  ${suite.name.padEnd(14)} ${formatCounts(result)}\n`);
    for (const problem of result.problems) write(`        ${problem}\n`);
  }
  write(`\nFinished in ${((Date.now() - startMs) / 60_000).toFixed(1)} minutes.\n`);
  write(`${formatCounts(total)}\n`);
  return total.failed === 0;
}
