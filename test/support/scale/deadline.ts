import { setTimeout as delay } from "node:timers/promises";

const POLL_INTERVAL_MS = 250;
const PROGRESS_INTERVAL_MS = 15_000;
/** The longest wait for one step. */
const DEADLINE_MS = 600_000;

/** Polls until `findProblem` returns "". Throws with the last problem after the deadline. */
export async function until(
  failure: string,
  findProblem: () => Promise<string>,
  intervalMs = POLL_INTERVAL_MS,
): Promise<void> {
  const endMs = performance.now() + DEADLINE_MS;
  let reportedMs = performance.now();
  for (let problem = await findProblem(); problem !== ""; problem = await findProblem()) {
    if (performance.now() > endMs) throw new Error(`${failure}: ${problem}`);
    if (performance.now() - reportedMs > PROGRESS_INTERVAL_MS) {
      reportedMs = performance.now();
      process.stderr.write(`still waiting; ${failure}: ${problem}\n`);
    }
    await delay(intervalMs);
  }
}

/** Rejects with `failure` if `promise` has not settled by the deadline. */
export function withDeadline<Result>(failure: string, promise: Promise<Result>): Promise<Result> {
  const late = Promise.withResolvers<Result>();
  const timer = setTimeout(() => late.reject(new Error(failure)), DEADLINE_MS).unref();
  return Promise.race([promise, late.promise]).finally(() => clearTimeout(timer));
}
