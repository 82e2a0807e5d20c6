/** What a command calls once its change is stored. It then exits with 0 only if the change is in force. */

import {
  type Change,
  type ChangeWatch,
  CommitWatch,
  count,
  type NamedDocuments,
  RegistryWatch,
  type RegistryWrite,
} from "@ringwall/client";
import { NOT_ENFORCING_REASONS } from "@ringwall/problems";
import type { CommitAccepted } from "@ringwall/wire";
import { countedNoun } from "../../output/counted-noun.ts";
import type { Session } from "../../session.ts";
import type { WaitOptions } from "./options.ts";
import {
  findUnreadyServices,
  notConvergedError,
  type Waited,
  waitConverged,
} from "./wait-converged.ts";

const STORED = "stored; waiting until it is in force";

/** A change of the configuration that is stored. */
export interface StoredChange {
  readonly change: Pick<Change, "base" | "dryRun" | "confirmWithinMs" | "confirms" | "rejects">;
  /** Undefined if there was nothing to commit. */
  readonly commit?: CommitAccepted;
  readonly documents: NamedDocuments;
}

/** Result of a wait. */
export interface ConvergenceResult {
  /** How many workloads have acknowledged a commit. Absent for any other change. */
  readonly agents?: number;
  /** From sending the commit until the CLI saw it converge, on the CLI's monotonic clock. */
  readonly seconds: number;
  /** Present if the command committed nothing. `seconds` is then only the time that it waited. */
  readonly earlierCommit?: true;
  /** Present if `agents` includes guests. */
  readonly hasGuests?: true;
  /** Present if some of the workloads are the example's, whose agents only write to files. */
  readonly isExample?: true;
  /** The workloads that lack the change, but block nothing with it or without it. */
  readonly unenforced?: readonly string[];
}

/**
 * Waits until a commit and the documents that its command names are in force, whichever commit wrote
 * them. Throws OperatorError `not-converged` or `interrupted` if they are not. With `--no-wait`, it only
 * warns about services that are not ready.
 */
export async function waitForChange(
  session: Session,
  options: WaitOptions,
  { change, commit, documents }: StoredChange,
): Promise<ConvergenceResult | undefined> {
  const { out } = session;
  const { base, confirms, rejects } = change;
  // A confirmation changes no policy, but vouches for the commit before it.
  const { inputs } = (confirms === undefined ? (commit ?? base.head) : base.waiting?.commit) ?? {};
  if (change.dryRun || inputs === undefined) return undefined;
  const committedAtMs = session.commitSentAtMs();
  const isOwnCommit = committedAtMs !== undefined;
  const sentAtMs = committedAtMs ?? performance.now();
  const isDecision = confirms !== undefined || rejects !== undefined;
  const target = { inputs, isOwnCommit, documents: isDecision ? undefined : documents };
  const watch = new CommitWatch(await session.operator(), target);
  if (isOwnCommit) announce(session, options);
  const limit = isDecision ? undefined : limitSeconds(change, sentAtMs);
  const waited = await waitConverged(session, options, watch, limit);
  if (waited === undefined) {
    for (const text of await findUnreadyServices(session)) out.warn(text);
    return undefined;
  }
  const seconds = Math.round(performance.now() - sentAtMs) / 1000;
  if (!waited.isInForce) {
    const state = confirms === undefined ? "stored" : "confirmed";
    const what = isOwnCommit
      ? `commit ${inputs.configSequence} is ${state}, but has not converged`
      : "the documents are stored, but have not converged";
    throw notConvergedError(session, what, { ...waited, seconds });
  }
  return {
    agents: waited.progress?.acked ?? 0,
    ...resultOf({ ...waited, seconds }),
    ...(!isOwnCommit && { earlierCommit: true }),
    ...(waited.progress?.hasGuests && { hasGuests: true }),
  };
}

/** Leaves half of the time until an automatic rollback, so that the user can still confirm. */
function limitSeconds(
  { confirmWithinMs, base: { waiting } }: StoredChange["change"],
  sentAtMs: number,
): number | undefined {
  if (confirmWithinMs !== undefined)
    return Math.max(0, confirmWithinMs / 2 - (performance.now() - sentAtMs)) / 1000;
  if (waiting?.commit === undefined || waiting.suspended) return undefined;
  const leftMs = Number(waiting.commit.confirmByUnixMs) - Date.now();
  return leftMs > 0 ? leftMs / 2000 : undefined;
}

/** Like `waitForWrite`, until every enforced peer has a change of the registry. */
export async function waitForRegistry(
  session: Session,
  options: WaitOptions,
  write: RegistryWrite,
  document: object = {},
): Promise<ConvergenceResult | undefined> {
  const watch = new RegistryWatch(await session.operator(), write);
  return waitForWrite(session, options, watch, "the change is stored", document);
}

/**
 * Waits for a change that is no commit. Throws OperatorError `not-converged` or `interrupted` unless it
 * is in force. That error begins with `done`, and has the command's result `document` as its data.
 */
export async function waitForWrite(
  session: Session,
  options: WaitOptions,
  watch: ChangeWatch,
  done: string,
  document: object,
): Promise<ConvergenceResult | undefined> {
  announce(session, options);
  const waited = await waitConverged(session, options, watch);
  if (waited === undefined) return undefined;
  if (waited.isInForce) return resultOf(waited);
  throw notConvergedError(session, `${done}, but has not converged`, waited, document);
}

function announce({ out }: Session, { wait }: WaitOptions): void {
  if (wait !== false && !out.json) out.lines([STORED]);
}

function resultOf({ progress, seconds }: Waited): ConvergenceResult {
  const unenforced = progress?.unenforced.map(({ workload }) => workload) ?? [];
  return {
    seconds: Math.round(seconds * 1000) / 1000,
    ...(progress?.hasExamples && { isExample: true }),
    ...(unenforced.length > 0 && { unenforced }),
  };
}

/** Formats the result of a wait. Returns no lines if there was none. */
export function convergedLines(converged: ConvergenceResult | undefined): string[] {
  if (converged === undefined) return [];
  const note = converged.isExample ? [`not enforcing: ${NOT_ENFORCING_REASONS.example}`] : [];
  return [`converged: ${convergedText(converged)}`, ...note];
}

function convergedText(converged: ConvergenceResult): string {
  const { agents, seconds, hasGuests, earlierCommit, unenforced } = converged;
  const time = `${seconds.toFixed(2)} s`;
  if (earlierCommit) return `the documents are in force (waited ${time})`;
  if (agents === undefined) return `every enforced host has the change after ${time}`;
  if (agents > 0) return `${count(agents, countedNoun(hasGuests))} after ${time}`;
  return `no ${unenforced === undefined ? "" : "enforced "}workload's policy changed`;
}
