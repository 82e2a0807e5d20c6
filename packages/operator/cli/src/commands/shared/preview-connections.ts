import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  type Change,
  type ConnectionEffect,
  checkFlowImpact,
  closedByCommit,
  connectionEffect,
  count,
  type FlowImpact,
  type ModeEffect,
  OVERRIDE_HINT,
} from "@ringwall/client";
import type { CommitAccepted, CommitSummary } from "@ringwall/wire";
import { findingLines } from "../../output/findings.ts";
import { openConnectionLines } from "../../output/open-connections.ts";
import type { Session } from "../../session.ts";

/**
 * Returns the connections that an already validated change would open or close. Warns and returns
 * undefined if the registry is unavailable.
 */
export async function previewConnectionChanges(
  session: Session,
  change: Pick<Change, "puts" | "removals">,
  weakened: readonly string[] = [],
): Promise<ConnectionEffect | undefined> {
  try {
    return await connectionEffect(await session.operator(), change, weakened);
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    session.out.warn(`could not preview connection changes: ${error.message}`);
    return undefined;
  }
}

/**
 * Returns the notice about open connections for a commit that was made on `base`. It is empty if the
 * commit closed nothing, or if that cannot be determined: the commit is stored, so this must not fail.
 */
export async function openConnectionNotice(
  session: Session,
  base: CommitSummary | undefined,
  { inputs, unchanged }: CommitAccepted,
): Promise<string[]> {
  if (session.out.json || unchanged || inputs === undefined) return [];
  try {
    return openConnectionLines(
      await closedByCommit(await session.operator(), base?.inputs, inputs),
    );
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    return [];
  }
}

/**
 * Returns the observed flows that a change would deny. Warns and returns undefined if that cannot
 * be determined. Callers must not treat undefined as safe.
 */
export function previewDeniedFlows(
  session: Session,
  change: Change,
  weakened: readonly string[] = [],
  windowMs?: number,
): Promise<FlowImpact | undefined> {
  return tryFlowCheck(session, async () =>
    checkFlowImpact(await session.operator(), change, weakened, Date.now(), windowMs),
  );
}

/** Like `previewDeniedFlows`, but only for a change that starts to enforce a container project. */
export async function previewEnforcing(
  session: Session,
  change: Change,
  { enforcedProjects, weakened }: ModeEffect,
): Promise<FlowImpact | undefined> {
  return enforcedProjects && previewDeniedFlows(session, change, weakened);
}

/** Runs a check against observed flows. Warns and returns undefined if it fails. */
export async function tryFlowCheck(
  session: Session,
  check: () => Promise<FlowImpact>,
): Promise<FlowImpact | undefined> {
  try {
    return await check();
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    session.out.warn(`could not check the change against observed flows: ${error.message}`);
    return undefined;
  }
}

/**
 * Throws OperatorError `invalid` if a connection test fails, as `apply` would. Otherwise prints any
 * warnings.
 */
export function requirePassingTests(
  session: Session,
  findings: readonly FindingLine[],
  hint: string = OVERRIDE_HINT,
): void {
  const broken = findings.filter(({ warning }) => !warning);
  if (broken.length === 0) {
    if (session.out.json) return;
    for (const line of findingLines(findings, session.out.paint)) session.out.note(line);
    return;
  }
  throw new OperatorError("invalid", `${count(broken.length, "connection test")} would fail`, {
    findings,
    hint,
  });
}
