import { OperatorError } from "@ringwall/basics";
import { listServices, type Operator } from "@ringwall/client";
import { SERVICE_NAMES } from "@ringwall/keys";

/** A short `--timeout` is meant for the agents, and must not end a slow start. */
const MIN_STEP_SECONDS = 120;

/** Returns the time limit of each start-up step in a run that must end by itself. */
export function stepTimeoutMs(timeoutSeconds: number): number {
  return Math.max(timeoutSeconds, MIN_STEP_SECONDS) * 1_000;
}

/** Throws OperatorError `transport` unless every service answers. */
export async function requireServices(operator: Operator): Promise<void> {
  const running = new Set((await listServices(operator)).map(({ service }) => service));
  const missing = SERVICE_NAMES.filter((name) => !running.has(name));
  if (missing.length === 0) return;
  throw new OperatorError(
    "transport",
    `no answer from ${missing.join(", ")}; see log/ in the state directory`,
  );
}
