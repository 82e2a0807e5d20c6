import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  type CommitOutcome,
  conflictError,
  count,
  isoTime,
  listServices,
  type ModeEffect,
  type NamedDocuments,
  OVERRIDE_HINT,
  shortHex,
  timeText,
  wireFindings,
} from "@ringwall/client";
import { type CommitAccepted, type CommitSummary, toHex } from "@ringwall/wire";
import { countedNoun } from "../../output/counted-noun.ts";
import { findingLines } from "../../output/findings.ts";
import type { Session } from "../../session.ts";
import { DEFAULT_WAIT_SECONDS, waitConverged } from "./wait-converged.ts";

/** Validation rules that `--override` can bypass. */
const OVERRIDABLE_RULES: ReadonlySet<string> = new Set([
  "test-failed",
  "flow-denied",
  "flow-unknown",
]);

const UNREADY_WAIT_MS = 150;

/** Maps a live tree path (`<layer>/<path>`) to the local file that it came from. */
export type SourceLocator = (
  file: string,
) => { readonly file: string; readonly lineOffset: number } | undefined;

/** An accepted commit, with its warnings and mode changes. */
export interface CommitResult {
  readonly commit: CommitAccepted;
  readonly warnings: readonly FindingLine[];
  readonly modes: ModeEffect;
}

/** Returns the accepted commit, or throws the OperatorError for a conflict or rejection. */
export function requireAccepted(outcome: CommitOutcome, locate: SourceLocator): CommitResult {
  switch (outcome.kind) {
    case "accepted": {
      const { commit, warnings, modes } = outcome;
      return { commit, warnings: wireFindings(warnings, locate), modes };
    }
    case "conflict":
      throw conflictError(outcome.head);
    case "rejected": {
      const findings = wireFindings(outcome.findings, locate);
      throw new OperatorError(
        "invalid",
        `refused: ${formatFindingCounts(findings)}; nothing was written`,
        {
          findings,
          ...(findings.some(({ rule, warning }) => OVERRIDABLE_RULES.has(rule) && !warning)
            ? { hint: OVERRIDE_HINT }
            : {}),
        },
      );
    }
  }
}

/** Formats finding counts, such as "2 errors" or "1 error and 3 warnings". */
export function formatFindingCounts(findings: readonly FindingLine[]): string {
  const warnings = findings.filter((finding) => finding.warning).length;
  const errors = findings.length - warnings;
  return warnings === 0
    ? count(errors, "error")
    : `${count(errors, "error")} and ${count(warnings, "warning")}`;
}

/** Converts a commit to its `--json` form. */
export function commitJson(commit: CommitAccepted) {
  return {
    id: toHex(commit.inputs?.commitId ?? new Uint8Array()),
    sequence: commit.inputs?.configSequence ?? 0n,
    generation: commit.inputs?.generation ?? 0n,
    ...(commit.confirmByUnixMs === 0n ? {} : { confirmBy: isoTime(commit.confirmByUnixMs) }),
  };
}

/** Formats a commit for display, with its number and short id. */
export function commitText(commit: CommitAccepted): string {
  const { inputs } = commit;
  return inputs === undefined
    ? "commit"
    : `commit ${inputs.configSequence} (${shortHex(inputs.commitId)})`;
}

/** Formats the confirmation deadline. Returns no lines if the commit needs no confirmation. */
export function confirmLines({ confirmByUnixMs }: CommitAccepted): string[] {
  if (confirmByUnixMs === 0n) return [];
  const time = timeText(isoTime(confirmByUnixMs));
  return [`will be rolled back at ${time} (UTC) unless you run: ringwall confirm`];
}

/** Prints warnings to stderr, except with `--json`, where the result document includes them. */
export function showWarnings(session: Session, warnings: readonly FindingLine[]): void {
  if (session.out.json) return;
  for (const line of findingLines(warnings, session.out.paint)) session.out.note(line);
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

/** Names the documents that a command writes or removes, unchanged ones too. Without any, it names all. */
export function namedDocuments(
  { files }: Pick<NamedDocuments, "files">,
  named: readonly { readonly path: string }[],
): NamedDocuments {
  const paths = new Set(named.map(({ path }) => path));
  return { files, isNamed: (path) => paths.size === 0 || paths.has(path) };
}

/**
 * Warns about unready services and, with `--wait`, waits until `documents` are in force, whichever
 * commit wrote them. When nothing changed, callers pass the head commit.
 */
export async function waitIfRequested(
  session: Session,
  commit: CommitAccepted | CommitSummary | undefined,
  wait: number | true | undefined,
  documents: NamedDocuments,
): Promise<ConvergenceResult | undefined> {
  if (commit?.inputs === undefined) return undefined;
  const { configSequence } = commit.inputs;
  if (wait === undefined) {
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
