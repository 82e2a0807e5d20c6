import { type Change, count, listServices, type NamedDocuments } from "@ringwall/client";
import type { CommitAccepted } from "@ringwall/wire";
import { countedNoun } from "../../output/counted-noun.ts";
import type { Session } from "../../session.ts";
import type { WaitOptions } from "./options.ts";
import { DEFAULT_WAIT_SECONDS, waitConverged } from "./wait-converged.ts";

const UNREADY_WAIT_MS = 150;

/** A change that is stored. */
export interface StoredChange {
  readonly change: Pick<Change, "base" | "dryRun" | "confirmWithinMs" | "confirms" | "rejects">;
  /** Undefined if there was nothing to commit. */
  readonly commit?: CommitAccepted;
  readonly documents: NamedDocuments;
}

/**
 * Warns about each service instance that is not ready, because it can delay the rollout of a stored
 * commit. The wait is short, since running services reply within milliseconds.
 */
async function warnAboutUnreadyServices(session: Session): Promise<void> {
  if (session.interrupted.aborted) return;
  const services = await listServices(await session.operator(), UNREADY_WAIT_MS);
  for (const { instance, reason } of services.filter(({ ready }) => !ready)) {
    session.out.warn(`the commit is stored, but may not roll out: ${instance}: ${reason}`);
  }
}

/** Result of `--wait`: how many workloads the commit changed, and how long they took. */
export interface ConvergenceResult {
  readonly agents: number;
  /** From sending the commit until the CLI saw it converge, on the CLI's monotonic clock. */
  readonly seconds: number;
  /** Present if the command committed nothing. `seconds` is then only the time that it waited. */
  readonly earlierCommit?: true;
  /** Present if `agents` includes guests. */
  readonly hasGuests?: true;
}

/**
 * Warns about unready services and, with `--wait`, waits until `documents` are in force, whichever
 * commit wrote them.
 */
export async function waitForChange(
  session: Session,
  { wait }: WaitOptions,
  { change, commit: own, documents }: StoredChange,
): Promise<ConvergenceResult | undefined> {
  const commit = own ?? change.base.head;
  if (change.dryRun || commit?.inputs === undefined) return undefined;
  const { configSequence } = commit.inputs;
  if (wait === undefined || wait === false) {
    await warnAboutUnreadyServices(session);
    return undefined;
  }
  const committedAtMs = session.commitSentAtMs();
  const sentAtMs = committedAtMs ?? performance.now();
  const seconds = wait === true ? DEFAULT_WAIT_SECONDS : wait;
  const operator = await session.operator();
  const warn = () => warnAboutUnreadyServices(session).catch(() => undefined);
  // Renderers are briefly unready while they render the first commit, which matters only if it
  // does not converge. Otherwise ask during the wait, so that asking adds nothing to the time.
  let warning = configSequence === 1n ? undefined : warn();
  try {
    const state = await waitConverged(
      operator,
      { configSequence, isOwnCommit: committedAtMs !== undefined, sentAtMs, documents },
      seconds,
      session.interrupted,
    );
    return {
      agents: state.acked,
      seconds: Math.round(performance.now() - sentAtMs) / 1_000,
      ...(committedAtMs === undefined && { earlierCommit: true }),
      ...(state.hasGuests && { hasGuests: true }),
    };
  } catch (error) {
    warning ??= warn();
    throw error;
  } finally {
    await warning;
  }
}

/** Formats the result of `--wait`. Returns no lines if the option was not given. */
export function convergedLines(converged: ConvergenceResult | undefined): string[] {
  if (converged === undefined) return [];
  const { agents, seconds, hasGuests, earlierCommit } = converged;
  const time = `${seconds.toFixed(2)} s`;
  if (earlierCommit) return [`converged: the documents are in force (waited ${time})`];
  return [
    agents === 0
      ? "converged: no workload's policy changed"
      : `converged: ${count(agents, countedNoun(hasGuests))} after ${time}`,
  ];
}
