/**
 * The one way to commit: check the owners, submit, run again after a concurrent commit, warn, wait, and
 * say what opened and closed. A command only drafts its change and words its headline.
 */

import { OperatorError } from "@ringwall/basics";
import {
  Authority,
  changedPaths,
  foreignError,
  namedDocuments,
  readOwners,
  requireAccepted,
} from "@ringwall/changes";
import {
  type Change,
  type ConnectionEffect,
  confirmClosed,
  conflictError,
  effectivePuts,
  effectOfCommit,
  type FlowImpact,
  type ModeEffect,
  modeLines,
  type NamedDocuments,
  type Operator,
  submit,
} from "@ringwall/client";
import type { CommitSummary } from "@ringwall/wire";
import { connectionLines, connectionsJson } from "../../output/connections.ts";
import { foldLine } from "../../output/fold-line.ts";
import { flowVerdictJson, verdictLines } from "../../output/observed-flows.ts";
import { openConnectionLines } from "../../output/open-connections.ts";
import type { Line } from "../../output/out.ts";
import type { Session } from "../../session.ts";
import { commitJson, confirmLines, showWarnings } from "../shared/commit-result.ts";
import { previewConnectionChanges, previewDeniedFlows } from "../shared/preview-connections.ts";
import {
  type ConvergenceResult,
  convergedLines,
  waitForChange,
} from "../shared/wait-for-change.ts";
import type { ChangeOptions, Draft, Outcome, Report } from "./draft.ts";

/** Each round has one winner, so this many concurrent commands can all succeed. */
const ATTEMPTS = 10;

/** A draft that has lost to another commit. */
interface Conflict {
  readonly head: CommitSummary | undefined;
  readonly files: NamedDocuments["files"];
}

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
  const operator = await session.operator();
  let conflict: Conflict | undefined;
  for (let attempt = 1; attempt <= ATTEMPTS; attempt += 1) {
    const draft = await prepare(operator);
    if (conflict !== undefined && isConcerned(draft, conflict)) break;
    const change = toChange(session, options, draft);
    await checkOwners(session, options, draft, change);
    await draft.check?.(change);
    if (draft.settled !== undefined)
      return reportSettled(session, options, draft, change, draft.settled);
    // Afterwards, no flow would count as newly denied.
    const asksSeen = draft.asksSeen === true && change.puts.length > 0;
    const seen = asksSeen
      ? await previewDeniedFlows(session, change, [], options.since)
      : undefined;
    const submitted = await submit(operator, change);
    if (submitted.kind !== "conflict") {
      const accepted = requireAccepted(submitted, draft.locate ?? (() => undefined));
      const weakened = change.dryRun ? (draft.weakens?.(accepted.modes) ?? []) : [];
      const modes = withWeakened(accepted.modes, weakened);
      const warnings = [...accepted.warnings, ...((await draft.findWarnings?.()) ?? [])];
      const outcome = { change, commit: accepted.commit, modes, weakened, warnings };
      return reportOutcome(session, options, draft, outcome, seen);
    }
    conflict = { head: submitted.head, files: namedOf(draft).files };
  }
  throw conflictError(conflict?.head);
}

function namedOf({ named, change }: Draft): NamedDocuments {
  return named ?? namedDocuments(change.base, [...change.puts, ...change.removals]);
}

/** True if the commits since a conflict have touched what the new draft names, changes or uses. */
function isConcerned(draft: Draft, conflict: Conflict): boolean {
  if (draft.uses === undefined) return false;
  const { files, isNamed } = namedOf(draft);
  const { puts, removals } = draft.change;
  const used = new Set([...draft.uses(), ...[...puts, ...removals].map(({ path }) => path)]);
  const live = new Set(files.map(({ path }) => path));
  // `isNamed` can also be true for a document that another team has just deleted.
  const concerns = (path: string) => used.has(path) || (live.has(path) && isNamed(path));
  return [...changedPaths(conflict.files, files)].some(concerns);
}

/** Completes a draft with the options. */
export function toChange(
  session: Session,
  options: ChangeOptions,
  { change, weakens, confirmModes }: Pick<Draft, "change" | "weakens" | "confirmModes">,
): Change {
  const { author, confirmWithin, expectFrozen = 0, override } = options;
  return {
    ...change,
    puts: effectivePuts(change.base, change.puts),
    environment: session.globals.environment ?? change.base.environment,
    dryRun: options.dryRun === true,
    expectFrozen,
    ...(author === undefined ? {} : { claimedAuthor: author }),
    ...(confirmWithin === undefined ? {} : { confirmWithinMs: confirmWithin }),
    ...(override === undefined ? {} : { override }),
    checkModes: (effect) => {
      if (change.editsQuarantines !== true) confirmClosed(effect, options.expectClosed);
      confirmModes?.(effect);
      return weakens?.(effect) ?? [];
    },
  };
}

/** The commit is conditional on the head, so the owners cannot change after this check. */
async function checkOwners(
  session: Session,
  options: ChangeOptions,
  { findOwnerRefusal }: Draft,
  change: Change,
): Promise<void> {
  const refusal = findOwnerRefusal
    ? findOwnerRefusal()
    : await findForeign(session, options, change);
  if (refusal === undefined) return;
  // Naming the owner would not help an author whose scope forbids the change.
  if (session.access().signer.scope !== "") {
    await submit(await session.operator(), { ...change, dryRun: true });
  }
  throw refusal;
}

async function findForeign(
  session: Session,
  { owner: named }: ChangeOptions,
  { base, puts, removals, editsQuarantines }: Change,
): Promise<OperatorError | undefined> {
  const paths = [...puts, ...removals].map(({ path }) => path);
  // A quarantine only marks documents, and its release restores them.
  if (paths.length === 0 || editsQuarantines === true) return undefined;
  const owners = await readOwners(session, base.head);
  const authority = new Authority(owners, { signer: session.access().signer, named });
  return foreignError(authority.withoutNamed(authority.findForeign(paths)));
}

/** A dry run does not call `checkModes`, so its result still has these hosts among the kept ones. */
function withWeakened(modes: ModeEffect, ids: readonly string[]): ModeEffect {
  const weakened = new Set([...modes.weakened, ...ids]);
  return { ...modes, weakened: [...weakened], kept: modes.kept.filter((id) => !weakened.has(id)) };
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
  const { change, commit, modes, warnings } = outcome;
  const { dryRun } = change;
  const { data, lines, details = [], closing = [] } = await draft.report(outcome);
  showWarnings(session, warnings);
  const asksSeen = dryRun && !draft.asksSeen && modes.enforcedProjects !== undefined;
  const seen = asksSeen ? await previewDeniedFlows(session, change, modes.weakened) : seenBefore;
  const verdict = seen === undefined ? [] : verdictLines(seen, out.paint, options);
  const print = (shown: readonly Line[]) => out.lines(out.json ? [] : shown);
  print([...lines, ...modeLines(draft.isolates ? { ...modes, closed: [] } : modes), ...details]);
  if (!dryRun) print([...verdict, ...confirmLines(commit)]);

  const { converged, failure } = await tryWait(session, options, draft, outcome);
  const { effect, missing } = await findConnections(session, outcome);
  const connections = effect ? connectionLines(effect, out.paint, options, seen) : [];
  print([
    ...connections.flatMap((line) => foldLine(line, out.columns)),
    ...(missing === undefined ? [] : foldLine(missing, out.columns)),
    ...(draft.isolates ? [] : openConnectionLines(effect)),
    ...(dryRun ? verdict : []),
    ...closing,
  ]);
  const document = {
    dryRun,
    commit: dryRun ? null : commitJson(commit),
    modes,
    warnings,
    ...data,
    connections: effect && connectionsJson(effect),
    seen: seen && flowVerdictJson(seen),
    converged,
  };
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
  { change, commit, modes }: Outcome,
): Promise<Connections> {
  if (change.dryRun)
    return { effect: await previewConnectionChanges(session, change, modes.weakened) };
  const { inputs, unchanged } = commit;
  const isRejection = change.rejects !== undefined;
  const edits = change.puts.length + change.removals.length + modes.weakened.length;
  if (unchanged || inputs === undefined || (edits === 0 && !isRejection)) return {};
  if (session.interrupted.aborted) return {};
  try {
    const weakened = isRejection ? undefined : modes.weakened;
    const base = change.base.head?.inputs;
    return { effect: await effectOfCommit(await session.operator(), base, inputs, weakened) };
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    const command = `ringwall show ${inputs.configSequence} --flows`;
    return { missing: `connections are not listed: ${error.message}; try \`${command}\`` };
  }
}
