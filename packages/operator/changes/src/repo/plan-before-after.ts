import { OperatorError } from "@ringwall/basics";
import {
  type BeforeAfter,
  computeBeforeAfter,
  countTests,
  hasInterfaceRules,
  listWorkloads,
  mergeBeforeAfter,
  readFleetModel,
  touchesInventory,
} from "@ringwall/client";
import type { ChangeContext } from "../context.ts";
import { parseLiveTree } from "./live-documents.ts";
import type { PlanResult } from "./make-plan.ts";

/**
 * Returns the configuration before and after a plan, with the current workloads. Returns undefined
 * if no `--flows`, connection test, rule with interfaces or inventory change needs them. Files that
 * are identical in the repo and the live tree are parsed only once.
 */
export async function planBeforeAfter(
  context: ChangeContext,
  { repo, reading, change }: PlanResult,
  flows = false,
): Promise<BeforeAfter | undefined> {
  if (reading.config === undefined) {
    if (!flows) return undefined;
    const why = "--flows needs a control plane: a data directory has no workloads";
    throw new OperatorError("usage", why);
  }
  const isChecked =
    countTests(repo.documents) > 0 || hasInterfaceRules(repo.documents.configuration);
  if (!flows && !isChecked && !touchesInventory(change)) return undefined;
  const operator = await context.operator();
  const { workloads } = await listWorkloads(operator);
  const model = await readFleetModel(operator, workloads);
  const documents = parseLiveTree({ repo, reading });
  const sides = await mergeBeforeAfter(operator, computeBeforeAfter(documents, change), model);
  return { ...sides, workloads: model.workloads, lost: [], model };
}
