import { setTimeout as delay } from "node:timers/promises";
import { andMore, messageOf, OperatorError } from "@ringwall/basics";
import { convergenceOf, count, type Operator } from "@ringwall/client";
import type { ConvergenceResponse } from "@ringwall/wire";
import { findRevokedHosts } from "./revoked-hosts.ts";

/** Timeout in seconds for `--wait` without a value. */
export const DEFAULT_WAIT_SECONDS = 30;
const POLL_INTERVAL_MS = 150;
const MAX_PENDING_SHOWN = 50;

/**
 * Polls until a commit has converged, retrying while the control plane is unreachable. Throws
 * OperatorError `not-converged` on timeout or `interrupted` on Ctrl-C, listing the pending workloads and
 * their reasons. Gives up early if only revoked hosts and their guests are pending, because they
 * keep their old rules.
 */
export async function waitConverged(
  operator: Operator,
  { configSequence, sentAtMs }: { readonly configSequence: bigint; readonly sentAtMs: number },
  seconds: number,
  interrupted: AbortSignal,
): Promise<ConvergenceResponse> {
  // Slow checks around the commit must not use up the timeout.
  const deadlineMs = performance.now() + seconds * 1_000;
  let revoked: ReadonlyMap<string, string> | undefined;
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
    const offline = (state?.rendered ? state.missing : [])
      .filter(({ reason }) => reason === "offline")
      .map(({ workload }) => workload);
    if (offline.length > 0) revoked ??= await findRevokedHosts(operator, offline);
    const blocked = new Map([...(revoked ?? [])].filter(([id]) => offline.includes(id)));
    const isBlocked = blocked.size > 0 && blocked.size === pendingCount(state);
    if (interrupted.aborted || isBlocked || performance.now() >= deadlineMs) {
      const what = interrupted.aborted ? "interrupted" : "not-converged";
      const tookMs = performance.now() - sentAtMs;
      throw notConvergedError(what, configSequence, tookMs / 1_000, state, lastError, blocked);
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
  revoked: ReadonlyMap<string, string>,
): OperatorError {
  const [host] = revoked.values();
  const missing = (state?.missing ?? []).map(({ workload, reason, detail }) => ({
    workload,
    reason,
    detail: revocationDetail(workload, revoked.get(workload)) ?? detail,
  }));
  const lines = missing
    .slice(0, MAX_PENDING_SHOWN)
    .map(({ workload, reason, detail }) => `${workload}: ${reason}${detail && ` (${detail})`}`);
  return new OperatorError(
    code,
    `commit ${configSequence} is stored, but has not converged after ${seconds.toFixed(1)} s: ` +
      `${formatProgress(state)}${lastError && `; ${lastError}`}`,
    {
      lines: [...lines, ...andMore(pendingCount(state) - lines.length)],
      hint:
        host === undefined
          ? "`ringwall get workloads` shows the states, `ringwall watch` the progress"
          : `a revoked host keeps its old rules; rejoin it with \`ringwall token create --id ${host}\`, ` +
            `or stop its agent and run \`ringwall workload deregister ${host}\``,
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

function pendingCount(state: ConvergenceResponse | undefined): number {
  return state === undefined ? 0 : state.agents - state.acked;
}

function revocationDetail(workload: string, host: string | undefined): string | undefined {
  if (host === undefined) return undefined;
  return host === workload ? "revoked" : `its host ${host} is revoked`;
}

function formatProgress(state: ConvergenceResponse | undefined): string {
  if (state === undefined) return "the control plane reported no rollout progress";
  if (state.heldReason !== "") return `the control plane is held: ${state.heldReason}`;
  return state.rendered
    ? `${state.acked} of ${count(state.agents, "affected workload")} acknowledged it`
    : "the hosts' policies are still being computed";
}
