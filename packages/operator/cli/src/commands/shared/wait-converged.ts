import { setTimeout as delay } from "node:timers/promises";
import { andMore, messageOf, OperatorError } from "@ringwall/basics";
import {
  convergenceOf,
  count,
  DocumentsWatch,
  type NamedDocuments,
  type Operator,
} from "@ringwall/client";
import type { ConvergenceResponse, MissingAgent } from "@ringwall/wire";
import { findRevokedHosts } from "./revoked-hosts.ts";

/** Timeout in seconds for `--wait` without a value. */
export const DEFAULT_WAIT_SECONDS = 30;
const POLL_INTERVAL_MS = 150;
const MAX_PENDING_SHOWN = 50;
/** How long connected workloads get to catch up, before the CLI works out whether they matter. */
const PATIENCE_MS = 1000;

/** What a command waits for. */
export interface WaitTarget {
  /** The command's own commit, or the head if it has committed nothing. */
  readonly configSequence: bigint;
  readonly isOwnCommit: boolean;
  /** When the commit was sent, or else when the wait began. */
  readonly sentAtMs: number;
  readonly documents: NamedDocuments;
}

/** How far a wait has come. */
interface Progress
  extends Pick<ConvergenceResponse, "rendered" | "heldReason" | "agents" | "acked"> {
  readonly missing: readonly Pick<MissingAgent, "workload" | "reason" | "detail">[];
  /** True if the workloads are those that lack the documents of earlier commits. */
  readonly isEarlier?: true;
}

/**
 * Polls until a command's commit has converged, and no workload lacks the documents that it names.
 * Returns the progress of the commit. Retries while the control plane is unreachable. Throws
 * OperatorError `not-converged` on timeout or `interrupted` on Ctrl-C, listing the pending workloads and
 * their reasons. Gives up early if only revoked hosts and their guests are pending, because they
 * keep their old rules.
 */
export async function waitConverged(
  operator: Operator,
  target: WaitTarget,
  seconds: number,
  interrupted: AbortSignal,
): Promise<ConvergenceResponse> {
  const { configSequence, isOwnCommit, sentAtMs, documents } = target;
  const watch = new DocumentsWatch(operator, documents, !isOwnCommit);
  // Slow checks around the commit must not use up the timeout.
  const deadlineMs = performance.now() + seconds * 1_000;
  let revoked: ReadonlyMap<string, string> | undefined;
  let state: Progress | undefined;
  let patientUntilMs: number | undefined;
  let lastError = "";
  for (;;) {
    try {
      const commit = await convergenceOf(operator, configSequence);
      state = commit;
      // Someone else's commit may never converge, and need not.
      const isReady = isOwnCommit ? commit.converged : commit.rendered && commit.heldReason === "";
      if (isReady) {
        state = { ...commit, missing: [], acked: commit.agents, isEarlier: true };
        patientUntilMs ??= Math.min(performance.now() + PATIENCE_MS, deadlineMs - PATIENCE_MS);
        const missing = await watch.lacking(performance.now() < patientUntilMs);
        if (missing.length === 0) return commit;
        state = { ...state, missing, agents: state.acked + missing.length };
      }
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
      throw notConvergedError(what, target, tookMs / 1_000, state, lastError, blocked);
    }
    await delay(POLL_INTERVAL_MS, undefined, { signal: interrupted }).catch(() => undefined);
  }
}

function notConvergedError(
  code: "interrupted" | "not-converged",
  { configSequence, isOwnCommit }: WaitTarget,
  seconds: number,
  state: Progress | undefined,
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
  const what = isOwnCommit
    ? `commit ${configSequence} is stored, but has not converged`
    : "the documents are stored, but have not converged";
  return new OperatorError(
    code,
    `${what} after ${seconds.toFixed(1)} s: ${formatProgress(state)}${lastError && `; ${lastError}`}`,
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

function pendingCount(state: Progress | undefined): number {
  return state === undefined ? 0 : state.agents - state.acked;
}

function revocationDetail(workload: string, host: string | undefined): string | undefined {
  if (host === undefined) return undefined;
  return host === workload ? "revoked" : `its host ${host} is revoked`;
}

function formatProgress(state: Progress | undefined): string {
  if (state === undefined) return "the control plane reported no rollout progress";
  if (state.heldReason !== "") return `the control plane is held: ${state.heldReason}`;
  if (state.isEarlier) {
    return state.missing.length === 0
      ? "it is not known which workloads lack earlier changes"
      : `${count(state.missing.length, "workload")} may lack earlier changes`;
  }
  return state.rendered
    ? `${state.acked} of ${count(state.agents, "affected workload")} acknowledged it`
    : "the hosts' policies are still being computed";
}
