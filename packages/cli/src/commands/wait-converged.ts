import { setTimeout as delay } from "node:timers/promises";
import { convergenceOf, count, type Operator, OperatorError } from "@ringwall/client";
import type { ConvergenceResponse } from "@ringwall/wire";
import { messageOf } from "../errors.ts";

/** Timeout in seconds for `--wait` without a value. */
export const DEFAULT_WAIT_SECONDS = 30;
const POLL_INTERVAL_MS = 150;
const MAX_PENDING_SHOWN = 50;

/**
 * Polls until a commit has converged, retrying while the control plane is unreachable. Throws
 * OperatorError `not-converged` on timeout or `interrupted` on Ctrl-C, listing the pending workloads and
 * their reasons.
 */
export async function waitConverged(
  operator: Operator,
  configSequence: bigint,
  seconds: number,
  interrupted: AbortSignal,
): Promise<ConvergenceResponse> {
  const started = performance.now();
  let state: ConvergenceResponse | undefined;
  let lastError = "";
  for (;;) {
    try {
      state = await convergenceOf(operator, configSequence);
      if (state.converged) return state;
      lastError = "";
    } catch (error) {
      const isUnreachable = error instanceof OperatorError && error.code === "transport";
      if (!isUnreachable && !interrupted.aborted) throw error;
      lastError = isUnreachable ? messageOf(error) : lastError;
    }
    const tookMs = performance.now() - started;
    if (interrupted.aborted || tookMs >= seconds * 1_000) {
      const what = interrupted.aborted ? "interrupted" : "not-converged";
      throw notConvergedError(what, configSequence, tookMs / 1_000, state, lastError);
    }
    await delay(POLL_INTERVAL_MS, undefined, { signal: interrupted }).catch(() => undefined);
  }
}

function notConvergedError(
  code: "interrupted" | "not-converged",
  configSequence: bigint,
  seconds: number,
  state: ConvergenceResponse | undefined,
  lastError: string,
): OperatorError {
  const missing = (state?.missing ?? []).map(({ workload, reason, detail }) => ({
    workload,
    reason,
    detail,
  }));
  const lines = missing
    .slice(0, MAX_PENDING_SHOWN)
    .map(({ workload, reason, detail }) => `${workload}: ${reason}${detail && ` (${detail})`}`);
  const more = (state?.agents ?? 0) - (state?.acked ?? 0) - lines.length;
  return new OperatorError(
    code,
    `commit ${configSequence} is stored, but has not converged after ${seconds.toFixed(1)} s: ` +
      `${formatProgress(state)}${lastError && `; ${lastError}`}`,
    {
      lines: more > 0 ? [...lines, `and ${more} more`] : lines,
      hint: "`ringwall get workloads` shows the states, `ringwall watch` the progress",
      data: {
        convergence: {
          rendered: state?.rendered ?? false,
          agents: state?.agents ?? 0,
          acked: state?.acked ?? 0,
          heldReason: state?.heldReason ?? "",
          missing,
        },
      },
    },
  );
}

function formatProgress(state: ConvergenceResponse | undefined): string {
  if (state === undefined) return "the control plane reported no rollout progress";
  if (state.heldReason !== "") return `the control plane is held: ${state.heldReason}`;
  return state.rendered
    ? `${state.acked} of ${count(state.agents, "affected workload")} acknowledged it`
    : "the hosts' policies are still being computed";
}
