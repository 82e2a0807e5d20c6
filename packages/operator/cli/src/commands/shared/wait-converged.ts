import { setTimeout as delay } from "node:timers/promises";
import { andMore, OperatorError } from "@ringwall/basics";
import {
  type ChangeProgress,
  type ChangeWatch,
  count,
  formatIdList,
  isInForce,
  type Lack,
  listServices,
} from "@ringwall/client";
import { NOT_ENFORCING_FIX } from "@ringwall/problems";
import { WaitLine } from "../../output/wait-line.ts";
import type { Session } from "../../session.ts";
import type { WaitOptions } from "./options.ts";

/** How long a command waits, unless `--wait` has a number. */
export const DEFAULT_WAIT_SECONDS = 30;
/** The pause between two polls is a tenth of the time so far, within these bounds. */
const MIN_PAUSE_MS = 5;
const MAX_PAUSE_MS = 250;
/** How long a connected workload that does not matter gets to catch up, unless `--wait` has a number. */
const PATIENCE_MS = 3000;
/** A wait that lasts longer shows its progress, and checks the services. */
const SLOW_MS = 1000;
/** Running services reply within milliseconds. */
const SURVEY_MS = 150;
const MAX_PENDING_SHOWN = 50;

/** How a wait has ended. */
export interface Waited {
  readonly isInForce: boolean;
  /** Undefined if the control plane has never answered. */
  readonly progress: ChangeProgress | undefined;
  /** Why the last poll failed; empty if it did not. */
  readonly problem: string;
  readonly seconds: number;
}

/**
 * Polls until a stored change is in force, the time is up, or the command is interrupted. Returns undefined
 * with `--no-wait`. Retries while the control plane is unreachable, and ends early once waiting
 * helps none of the pending workloads. With a number of seconds, it also waits for agents that have
 * yet to join.
 */
export async function waitConverged(
  session: Session,
  { wait }: WaitOptions,
  watch: ChangeWatch,
  limitSeconds: number = Number.POSITIVE_INFINITY,
): Promise<Waited | undefined> {
  if (wait === false) return undefined;
  const { out, interrupted } = session;
  const isTimed = typeof wait === "number";
  const seconds = Math.min(isTimed ? wait : DEFAULT_WAIT_SECONDS, limitSeconds);
  const timeoutMs = seconds * 1000;
  const patienceMs = isTimed ? timeoutMs : Math.min(PATIENCE_MS, timeoutMs);
  const isHopeless = ({ obstacle }: Lack) =>
    obstacle !== undefined && !(isTimed && obstacle.kind === "no-agent");
  const startMs = performance.now();
  const elapsedMs = () => performance.now() - startMs;
  const line = new WaitLine(session);
  let progress: ChangeProgress | undefined;
  let problem = "";
  let survey: Promise<string[]> | undefined;
  const show = () =>
    line.show(
      `waiting (${Math.floor(elapsedMs() / 1000)} of ${Math.ceil(seconds)} s): ${waitingText(progress)}`,
    );
  // A poll can take as long as a request's timeout.
  const timer = setInterval(show, SLOW_MS);
  try {
    for (;;) {
      const isLast = elapsedMs() >= timeoutMs;
      try {
        progress = await watch.poll({ isPatient: elapsedMs() < patienceMs, nowMs: elapsedMs() });
        problem = "";
        if (isInForce(progress)) break;
      } catch (error) {
        if (interrupted.aborted) break;
        if (!(error instanceof OperatorError) || error.code === "not-converged") throw error;
        // The change is stored, so no other exit code may suggest that it was refused.
        problem = error.message;
        if (error.code !== "transport") break;
      }
      const { pending = [] } = problem === "" && progress?.heldReason === "" ? progress : {};
      const isStuck = pending.length > 0 && pending.every(isHopeless);
      if (isLast || isStuck || (problem !== "" && elapsedMs() >= timeoutMs)) break;
      if (elapsedMs() > SLOW_MS) survey ??= findUnreadyServices(session).catch(() => []);
      const pauseMs = Math.min(Math.max(elapsedMs() / 10, MIN_PAUSE_MS), MAX_PAUSE_MS);
      await delay(pauseMs, undefined, { signal: interrupted }).catch(() => undefined);
      if (interrupted.aborted) break;
    }
  } finally {
    clearInterval(timer);
    line.clear();
  }
  const waited = {
    isInForce: progress !== undefined && isInForce(progress),
    progress,
    problem,
    seconds: elapsedMs() / 1000,
  };
  if (!waited.isInForce) for (const text of (await survey) ?? []) out.warn(text);
  const unenforced = progress?.unenforced.map(({ workload }) => workload) ?? [];
  if (unenforced.length > 0) {
    const who = count(unenforced.length, "unenforced workload");
    out.warn(`the change has not reached ${who}: ${formatIdList(unenforced)}`);
  }
  return waited;
}

/** Words a warning for each service instance that is not ready, because it can delay a rollout. */
export async function findUnreadyServices(session: Session): Promise<string[]> {
  if (session.interrupted.aborted) return [];
  const services = await listServices(await session.operator(), SURVEY_MS);
  return services
    .filter(({ ready }) => !ready)
    .map(
      ({ instance, reason }) =>
        `the change is stored, but may not roll out: ${instance}: ${reason}`,
    );
}

/** Returns the error for a change that is not in force, which lists the pending workloads. `what` begins it. */
export function notConvergedError(
  { interrupted }: Session,
  what: string,
  { progress, problem, seconds }: Waited,
  data: object = {},
): OperatorError {
  const { rendered = false, heldReason = "", pending = [] } = progress ?? {};
  const missing = pending.map(({ workload, reason, detail }) => ({ workload, reason, detail }));
  const lines = missing
    .slice(0, MAX_PENDING_SHOWN)
    .map(({ workload, reason, detail }) => `${workload}: ${reason}${detail && ` (${detail})`}`);
  const acked = ackedOf(progress);
  const agents = acked + pending.length;
  return new OperatorError(
    interrupted.aborted ? "interrupted" : "not-converged",
    `${what} after ${seconds.toFixed(1)} s: ${progressText(progress)}${problem && `; ${problem}`}`,
    {
      lines: [...lines, ...andMore(pending.length - lines.length)],
      hint: hintFor(pending),
      data: { ...data, convergence: { rendered, agents, acked, heldReason, missing } },
    },
  );
}

/** An agent with the file backend acknowledges what it does not enforce. */
function ackedOf(progress: ChangeProgress | undefined): number {
  if (progress === undefined || progress.isEarlier) return progress?.acked ?? 0;
  const inFiles = progress.pending.filter(({ obstacle }) => obstacle?.kind === "file-backend");
  return Math.max(0, progress.acked - inFiles.length);
}

function hintFor(pending: readonly Lack[]): string {
  const { workload, obstacle } = pending.find((lack) => lack.obstacle !== undefined) ?? {};
  switch (obstacle?.kind) {
    case "revoked":
      return (
        `a revoked host keeps its old rules; rejoin it with \`ringwall token create --id ${obstacle.host}\`, ` +
        `or retire it with \`ringwall workload deregister ${obstacle.host}\``
      );
    case "no-agent":
      return `nothing is blocked on ${workload} until its agent joins; \`ringwall token create\` makes a join token`;
    case "file-backend":
      return `the agent of ${workload} has the file backend; ${NOT_ENFORCING_FIX}`;
    case undefined:
      return "`ringwall get workloads` shows the states, `ringwall watch` the progress";
  }
}

function waitingText(progress: ChangeProgress | undefined): string {
  if (!progress?.rendered || progress.heldReason !== "") return progressText(progress);
  const ids = progress.pending.map(({ workload }) => workload);
  return `${count(ids.length, "workload")} to go: ${formatIdList(ids)}`;
}

function progressText(progress: ChangeProgress | undefined): string {
  if (progress === undefined) return "the control plane reported no rollout progress";
  const { heldReason, rendered, pending, isEarlier } = progress;
  if (heldReason !== "") return `the control plane is held: ${heldReason}`;
  if (!rendered) return "the hosts' policies are still being computed";
  if (isEarlier) return `${count(pending.length, "workload")} may lack earlier changes`;
  const acked = ackedOf(progress);
  return acked === 0
    ? `it is not in force on ${count(pending.length, "workload")}`
    : `${acked} of ${count(acked + pending.length, "affected workload")} acknowledged it`;
}
