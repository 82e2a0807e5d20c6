// Turns the output and exit code of a step into counts.

/**
 * @typedef {{ passed: number, failed: number, skipped: number }} Counts
 * @typedef {Counts & { status: "ok" | "FAILED" | "skipped", problems: string[] }} Result
 */

const FAILURE_LINE = /^\s*(?:FAIL\b|FAILED\b|× |✗ |failed\b|\w*Error: )|: FAILED$/;
const SKIP_LINE = /\bskipped:/;
const MAX_QUOTED_LINES = 20;
const MAX_QUOTED_CHARACTERS = 240;

/**
 * Adds up the lines of the form `N passed, M failed[, K skipped]`.
 * @param {string} output
 * @returns {Counts | undefined} undefined if the output has none
 */
export function readCounts(output) {
  const lines = output.match(/^\d+ passed, \d+ failed.*$/gm);
  if (lines === null) return undefined;
  const sum = (word) =>
    lines.reduce((total, line) => total + Number(line.match(`(\\d+) ${word}`)?.[1] ?? 0), 0);
  return { passed: sum("passed"), failed: sum("failed"), skipped: sum("skipped") };
}

/**
 * Decides the result of a step. A skip is never a pass, and with `required` it is a failure.
 * @param {{ singleCheck?: boolean }} step
 * @param {{ exitedOk: boolean, output: string }} run
 * @param {boolean} required
 * @returns {Result}
 */
export function evaluate({ singleCheck = false }, { exitedOk, output }, required) {
  const fallback = { passed: Number(singleCheck && exitedOk), failed: 0, skipped: 0 };
  const counts = readCounts(output) ?? fallback;
  const failure = (problems) => ({
    ...counts,
    failed: Math.max(1, counts.failed),
    status: "FAILED",
    problems,
  });
  if (!exitedOk || counts.failed > 0) return failure(quote(output, FAILURE_LINE));
  if (counts.passed + counts.skipped === 0) return failure(["the step ran no test"]);
  if (counts.skipped === 0) return { ...counts, status: "ok", problems: [] };
  const reasons = quote(output, SKIP_LINE);
  if (required) return failure([`${counts.skipped} skipped, but CI requires all`, ...reasons]);
  return { ...counts, status: counts.passed === 0 ? "skipped" : "ok", problems: reasons };
}

/**
 * Adds up the counts of several steps.
 * @param {readonly Counts[]} all
 * @returns {Counts}
 */
export function addCounts(all) {
  const sum = (key) => all.reduce((total, counts) => total + counts[key], 0);
  return { passed: sum("passed"), failed: sum("failed"), skipped: sum("skipped") };
}

/**
 * Formats counts as `N passed, M failed`, followed by the skips if there are any.
 * @param {Counts} counts
 * @returns {string}
 */
export function formatCounts({ passed, failed, skipped }) {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ""}`;
}

function quote(output, pattern) {
  const lines = output.split("\n").filter((line) => pattern.test(line));
  const distinct = new Set(lines.map((line) => line.trim().slice(0, MAX_QUOTED_CHARACTERS)));
  return [...distinct].slice(0, MAX_QUOTED_LINES);
}
