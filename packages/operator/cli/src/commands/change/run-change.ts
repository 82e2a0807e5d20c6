/** Makes a change, warns, waits, and says what opened and closed. A command only drafts its change and words its headline. */

import { OperatorError } from "@ringwall/basics";
import { isGuardRule, makeChange, namedOf, type Outcome } from "@ringwall/changes";
import {
  type Change,
  type ConnectionEffect,
  effectOfCommit,
  type FlowImpact,
  modeLines,
  type Operator,
} from "@ringwall/client";
import { connectionLines, connectionsJson } from "../../output/connections.ts";
import { foldLine } from "../../output/fold-line.ts";
import { flowVerdictJson, verdictLines } from "../../output/observed-flows.ts";
import { openConnectionLines } from "../../output/open-connections.ts";
import type { Line } from "../../output/out.ts";
import { refusalJson, refusalLines } from "../../output/refusals.ts";
import type { Session } from "../../session.ts";
import { commitJson, confirmLines, showWarnings } from "../shared/commit-result.ts";
import { previewConnectionChanges, previewDeniedFlows } from "../shared/preview-connections.ts";
import {
  type ConvergenceResult,
  convergedLines,
  waitForChange,
} from "../shared/wait-for-change.ts";
import type { ChangeOptions, Draft, Report } from "./draft.ts";

/** What a change opens and closes, or else why that is not listed. */
interface Connections {
  readonly effect?: ConnectionEffect | undefined;
  readonly missing?: string;
}

/** Commits or previews what `prepare` drafts from the live tree, and prints the result. */
export async function runChange(
  session: Session,
  options: ChangeOptions,
  prepare: (operator: Operator) => Promise<Draft>,
): Promise<void> {
  let seen: FlowImpact | undefined;
  const { draft, change, outcome } = await makeChange(session, options, async (operator) => {
    const drafted = await prepare(operator);
    // Afterwards, no flow would count as newly denied.
    const beforeSending = async (final: Change) => {
      const asksSeen = drafted.asksSeen === true && final.puts.length > 0;
      seen = asksSeen ? await previewDeniedFlows(session, final, [], options.since) : undefined;
    };
    return { ...drafted, beforeSending };
  });
  if (outcome !== undefined) return reportOutcome(session, options, draft, outcome, seen);
  if (draft.settled !== undefined)
    await reportSettled(session, options, draft, change, draft.settled);
}

async function reportSettled(
  session: Session,
  options: ChangeOptions,
  draft: Draft,
  change: Change,
  { data, lines }: Report,
): Promise<void> {
  const converged = await waitForChange(session, options, { change, documents: namedOf(draft) });
  const document = { dryRun: change.dryRun, ...data, unchanged: true, commit: null, converged };
  session.out.result(document, () => [...lines, ...convergedLines(converged)]);
}

/** Prints the commit before it waits, because a host may never acknowledge it. */
async function reportOutcome(
  session: Session,
  options: ChangeOptions,
  draft: Draft,
  outcome: Outcome,
  seenBefore: FlowImpact | undefined,
): Promise<void> {
  const { out } = session;
  const { change, commit, modes, comparison, refusals, guarded } = outcome;
  const warnings = [...outcome.warnings, ...((await draft.findWarnings?.(comparison)) ?? [])];
  const { dryRun } = change;
  const { data, lines, details = [], closing = [] } = await draft.report({ ...outcome, warnings });
  // The verdict below says all that the guard's warnings would.
  showWarnings(
    session,
    warnings.filter(({ rule }) => !seenBefore || !isGuardRule(rule)),
  );
  const asksSeen = dryRun && !draft.asksSeen && modes.enforcedProjects !== undefined;
  const seen = asksSeen ? await previewDeniedFlows(session, change, modes.weakened) : seenBefore;
  const verdict = seen === undefined ? [] : verdictLines(seen, out.paint, options);
  const print = (shown: readonly Line[]) => out.lines(out.json ? [] : shown);
  print([...lines, ...modeLines(draft.isolates ? { ...modes, closed: [] } : modes), ...details]);
  if (!dryRun) print([...verdict, ...confirmLines(commit)]);

  const { converged, failure: late } = await tryWait(session, options, draft, outcome);
  const { effect, missing } = await findConnections(session, outcome);
  const connections = effect ? connectionLines(effect, out.paint, options, seen) : [];
  print([
    ...connections.flatMap((line) => foldLine(line, out.columns)),
    ...(missing === undefined ? [] : foldLine(missing, out.columns)),
    ...(draft.isolates ? [] : openConnectionLines(effect)),
    ...(dryRun ? verdict : []),
    ...refusalLines(refusals, out.paint, change.repo === undefined ? "commit" : "apply"),
    ...(guarded === undefined ? closing : []),
  ]);
  const document = {
    dryRun,
    commit: dryRun ? null : commitJson(commit),
    modes,
    warnings,
    ...data,
    connections: effect && connectionsJson(effect),
    seen: seen && flowVerdictJson(seen),
    ...(dryRun && { refusals: refusals.map(refusalJson) }),
    converged,
  };
  const failure = guarded ?? late;
  if (failure === undefined) return out.result(document, () => convergedLines(converged));
  const { code, message, details: given } = failure;
  throw new OperatorError(code, message, { ...given, data: { ...document, ...given.data } });
}

async function tryWait(
  session: Session,
  options: ChangeOptions,
  draft: Draft,
  { change, commit }: Outcome,
): Promise<{ converged?: ConvergenceResult | undefined; failure?: OperatorError }> {
  try {
    const stored = { change, commit, documents: namedOf(draft) };
    return { converged: await waitForChange(session, options, stored) };
  } catch (error) {
    if (error instanceof OperatorError) return { failure: error };
    throw error;
  }
}

/** A stored commit is compared afterwards, which delays no host. That must not fail the command. */
async function findConnections(
  session: Session,
  { change, comparison, commit, modes }: Outcome,
): Promise<Connections> {
  if (change.dryRun)
    return { effect: await previewConnectionChanges(session, comparison, modes.weakened) };
  const { inputs, unchanged } = commit;
  const isRejection = change.rejects !== undefined;
  const edits = change.puts.length + change.removals.length + modes.weakened.length;
  if (unchanged || inputs === undefined || (edits === 0 && !isRejection)) return {};
  if (session.interrupted.aborted) return {};
  try {
    const base = change.base.head?.inputs;
    return { effect: await effectOfCommit(await session.operator(), base, inputs) };
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    const command = `ringwall show ${inputs.configSequence} --flows`;
    return { missing: `connections are not listed: ${error.message}; try \`${command}\`` };
  }
}
