import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  confirmClosed,
  confirmFrozen,
  count,
  type ModeEffect,
  refuseEssentialServices,
} from "@ringwall/client";
import type { ChangeContext } from "../context.ts";
import { revertError, type UndoOptions } from "../git/reverted-commits.ts";
import { findRefusals } from "./gates.ts";
import type { PlanResult } from "./make-plan.ts";
import { findRoleProblems, type RoleProblem } from "./needed-role.ts";

/** What `plan` has found out about a change's effect. */
export interface PlanEffect {
  readonly modes: ModeEffect;
  /** The connection tests that fail after the change. */
  readonly broken: readonly FindingLine[];
  /** The refusal of a revocation that an overlay hides, if there is one. */
  readonly hidden: OperatorError | undefined;
}

/** Returns everything that would stop `apply --repo`, if it had no flag that `plan` lacks. */
export async function findPlanRefusals(
  context: ChangeContext,
  planned: PlanResult,
  { modes, broken, hidden }: PlanEffect,
  options: UndoOptions,
): Promise<OperatorError[]> {
  // Whether the apply can read Git's history does not depend on where the plan runs.
  const { unchecked: _, ...checked } = planned;
  const gates = findRefusals(checked, options);
  if (planned.reading.config === undefined) return gates;
  const operator = await context.operator();
  const refusals = [
    ...planned.handOvers.refusals,
    await revertError(planned.checkout, planned.undone, options),
    ...gates,
    hidden,
    ...roleRefusals(await findRoleProblems(context, planned)),
    await refusalOf(() => refuseEssentialServices(operator, planned.change)),
    await refusalOf(() => confirmClosed(modes, undefined)),
    await refusalOf(() => confirmFrozen(modes, 0)),
    testRefusal(broken),
  ];
  return refusals.filter((each) => each !== undefined);
}

async function refusalOf(check: () => unknown): Promise<OperatorError | undefined> {
  try {
    await check();
    return undefined;
  } catch (error) {
    if (!(error instanceof OperatorError && error.code === "refused")) throw error;
    return new OperatorError(error.code, error.details.reason ?? error.message, error.details);
  }
}

/** Without a credential that can commit, the applying job's role is unknown. */
function roleRefusals(problems: readonly RoleProblem[]): OperatorError[] {
  return (["operator", "wider-scope"] as const).flatMap((needs) => {
    const found = problems.filter((each) => each.needs === needs && each.isMissing !== false);
    if (found.length === 0) return [];
    const files = count(found.length, "file");
    const message =
      needs === "operator"
        ? `an author may not change ${files}`
        : `this author's scope does not cover ${files}`;
    const lines = found.map(({ path, reason }) => `${path}: ${reason}`);
    const hint =
      needs === "operator" ? "apply with the operator role" : "ask the team that owns them";
    return new OperatorError("denied", message, { lines, hint });
  });
}

function testRefusal(broken: readonly FindingLine[]): OperatorError | undefined {
  if (broken.length === 0) return undefined;
  return new OperatorError("invalid", "a connection test fails", {
    lines: broken.map(({ file, line, message }) => `${file}:${line}: ${message}`),
    hint: "change the rules or the test, or add --override REASON",
  });
}
