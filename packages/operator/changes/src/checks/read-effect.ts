import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  type Comparison,
  findEssentialServices,
  type LockOut,
  type ModeEffect,
  modeEffect,
  previewFrozenAgents,
  previewLockOuts,
} from "@ringwall/client";
import { isGrantPath, isOnlyGrants } from "@ringwall/policy";

/** What a change of the documents does to hosts, as far as it could be found out. */
export interface EffectFacts {
  readonly essential: readonly string[];
  readonly modes: ModeEffect;
  readonly lockOuts: readonly LockOut[];
  readonly unchecked: readonly FindingLine[];
}

/**
 * Loads what the checks need. A change of modes needs the registry. Any other is checked as far as
 * its documents allow while that is down, so that an operator can still commit. Throws OperatorError.
 *
 * @param checksLockOuts False if the change may lock somebody out, which spares reading the fleet.
 */
export async function readEffect(
  comparison: Comparison,
  checksLockOuts = true,
): Promise<EffectFacts> {
  const essential = await findEssentialServices(comparison.operator, comparison.change);
  const modes = await modeEffect(comparison);
  const unchecked: FindingLine[] = [];
  const agents = await previewFrozenAgents(comparison).catch((error: unknown) => {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    const message = `could not check whether all agents support these rules: ${error.message}`;
    unchecked.push({ file: "", line: 0, path: "", rule: "unchecked", message, warning: true });
    return undefined;
  });
  const mayLockOut = checksLockOuts && !(await changesOnlyGrants(comparison));
  const lockOuts = mayLockOut ? await previewLockOuts(comparison) : [];
  return { essential, modes: { ...modes, ...agents }, lockOuts, unchecked };
}

/** Ending a grant takes away only what would end anyway. */
async function changesOnlyGrants(comparison: Comparison): Promise<boolean> {
  const { puts, removals } = comparison.change;
  const paths = [...puts, ...removals].map(({ path }) => path);
  if (!paths.some(isGrantPath)) return false;
  const { before, after } = await comparison.documents();
  return isOnlyGrants(paths, [before, after]);
}
