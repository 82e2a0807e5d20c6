import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  type Change,
  type Comparison,
  type ConnectionEffect,
  checkFlowImpact,
  computeConnectionEffect,
  count,
  type FlowImpact,
  OVERRIDE_HINT,
} from "@ringwall/client";
import { findingLines } from "../../output/findings.ts";
import type { Session } from "../../session.ts";

/**
 * Returns the connections that an already validated change would open or close. Warns and returns
 * undefined if the registry is unavailable.
 */
export async function previewConnectionChanges(
  session: Session,
  comparison: Comparison,
  weakened: readonly string[] = [],
): Promise<ConnectionEffect | undefined> {
  try {
    return computeConnectionEffect(await comparison.withModel(), weakened);
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    session.out.warn(`could not preview connection changes: ${error.message}`);
    return undefined;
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
