import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  type BeforeAfter,
  type Comparison,
  type ConnectionEffect,
  checkFlowImpact,
  checkRecordedFlowImpact,
  closesAnything,
  computeConnectionEffect,
  countTests,
  type FlowImpact,
  guestInterfaceFindings,
  hasInterfaceRules,
  type ModeEffect,
  mayDenyFlows,
  NO_EFFECT,
  testChange,
  touchesInventory,
  WEEK_MS,
} from "@ringwall/client";
import type { FlowFile } from "@ringwall/wire";
import type { CheckOptions, GuardedFlows } from "../checks/facts.ts";
import { readEffect } from "../checks/read-effect.ts";
import { findRefusals } from "../checks/refusals.ts";
import type { ChangeContext } from "../context.ts";
import { revertError } from "../git/reverted-commits.ts";
import { testedRepo } from "./declared-repo.ts";
import type { PlanResult } from "./make-plan.ts";
import { findRoleProblems } from "./needed-role.ts";
import { baseOf, comparePlan, readRepoFacts } from "./repo-draft.ts";

/** Options of `reviewPlan`. */
export interface ReviewOptions extends Pick<CheckOptions, "undo"> {
  /** Also find the connections that open and close. */
  readonly flows?: boolean;
  /** Window of observed flows in milliseconds. */
  readonly since?: number;
  /** Returns the flows to use instead of the flow-keeper's. */
  readonly readRecorded?: (() => Promise<FlowFile>) | undefined;
}

/** What a plan would do, and what would stop `apply --repo` if it had no flag that `plan` lacks. */
export interface PlanReview {
  /** Undefined if nothing needed the workloads. */
  readonly sides?: BeforeAfter | undefined;
  readonly modes: ModeEffect;
  readonly tests: readonly FindingLine[];
  /** Warnings of rules by interface that have no effect on guests. */
  readonly ineffective: readonly FindingLine[];
  readonly connections?: ConnectionEffect | undefined;
  /** Undefined if no flow data is available, which callers must not take for safe. */
  readonly seen?: FlowImpact | undefined;
  readonly refusals: readonly OperatorError[];
  /** The refusal that fails the plan itself: a stale checkout, or a hidden revocation. */
  readonly failure?: OperatorError | undefined;
}

/** Puts a plan through the list of checks. Throws OperatorError. */
export async function reviewPlan(
  context: ChangeContext,
  planned: PlanResult,
  options: ReviewOptions,
): Promise<PlanReview> {
  // Whether the apply can read Git's history does not depend on where the plan runs.
  const { unchecked: _, ...repo } = planned;
  if (planned.reading.config === undefined) {
    const why = "--flows needs a control plane: a data directory has no workloads";
    if (options.flows) throw new OperatorError("usage", why);
    const refusals = findRefusals({ repo }, options).map(({ error }) => error);
    return { modes: NO_EFFECT, tests: [], ineffective: [], refusals };
  }
  const comparison = await comparePlan(context, planned);
  const { documents, locate } = testedRepo(planned.repo);
  const isChecked = countTests(documents) > 0 || hasInterfaceRules(documents.configuration);
  const needsFleet = options.flows || isChecked || touchesInventory(planned.change);
  const sides = needsFleet ? await comparison.withModel() : undefined;
  const { unchecked, ...effect } = await readEffect(comparison);
  for (const { message } of unchecked) context.warn(message);
  const tests = sides ? testChange(sides, locate) : [];
  const connections = sides && options.flows ? computeConnectionEffect(sides) : undefined;
  const closes = sides && connections && closesAnything(connections);
  const seen = closes ? await findDeniedFlows(context, planned, sides, options) : undefined;
  const facts = {
    ...(await readRepoFacts(comparison, repo)),
    ...effect,
    change: { base: baseOf(planned), ...planned.change },
    roles: findRoleProblems(context, planned, await comparison.documents()),
    tests,
    flows: await predictGuard(context, planned, comparison, options, seen),
  };
  // The advice for a stale checkout is no answer to a document of another owner.
  const isContested = planned.handOvers.refusals.length > 0;
  const stale = !isContested && facts.reverts && revertError(facts.reverts, options);
  return {
    sides,
    modes: effect.modes,
    tests,
    ineffective: sides ? locate(guestInterfaceFindings(sides.tree, sides.workloads)) : [],
    connections,
    seen,
    refusals: findRefusals(facts, options).map(({ error }) => error),
    failure: stale || facts.hiddenRevocation,
  };
}

async function findDeniedFlows(
  context: ChangeContext,
  planned: PlanResult,
  sides: BeforeAfter,
  { readRecorded, since }: ReviewOptions,
): Promise<FlowImpact | undefined> {
  if (readRecorded) return checkRecordedFlowImpact(sides, await readRecorded(), since);
  if (context.isSnapshot) return undefined;
  return askFlowKeeper(context, planned, since).catch((error: unknown) => {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    context.warn(`could not check the change against observed flows: ${error.message}`);
    return undefined;
  });
}

/** Finds what the flow guard would judge. Asking uploads the changed files, which only some roles may. */
async function predictGuard(
  context: ChangeContext,
  planned: PlanResult,
  comparison: Comparison,
  { flows, since, readRecorded }: ReviewOptions,
  seen: FlowImpact | undefined,
): Promise<GuardedFlows | undefined> {
  const guard = planned.reading.config?.guard;
  const { puts, removals } = planned.change;
  if (guard === undefined || puts.length + removals.length === 0) return undefined;
  const isAnswered =
    readRecorded || (flows && (seen === undefined || (since ?? WEEK_MS) === guard.windowMs));
  if (isAnswered) return seen && { ...guard, impact: seen };
  if (context.access().commitRole === undefined) return undefined;
  try {
    if (!mayDenyFlows(await comparison.withWorkloads())) return undefined;
    return { ...guard, impact: await askFlowKeeper(context, planned, guard.windowMs) };
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    return undefined;
  }
}

async function askFlowKeeper(
  context: ChangeContext,
  planned: PlanResult,
  windowMs: number | undefined,
): Promise<FlowImpact> {
  const base = baseOf(planned);
  const terms = { message: "", environment: base.environment, dryRun: true };
  const change = { base, ...planned.change, ...terms };
  return checkFlowImpact(await context.operator(), change, [], Date.now(), windowMs);
}
