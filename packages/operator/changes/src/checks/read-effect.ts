import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  type Comparison,
  findEssentialServices,
  type ModeEffect,
  modeEffect,
  previewFrozenAgents,
} from "@ringwall/client";

/** What a change of the documents does to hosts, as far as it could be found out. */
export interface EffectFacts {
  readonly essential: readonly string[];
  readonly modes: ModeEffect;
  readonly unchecked: readonly FindingLine[];
}

/**
 * Loads what the checks need. A change of modes needs the registry. Any other only gets a warning
 * while that is down, so that an operator can still commit. Throws OperatorError.
 */
export async function readEffect(comparison: Comparison): Promise<EffectFacts> {
  const essential = await findEssentialServices(comparison.operator, comparison.change);
  const modes = await modeEffect(comparison);
  try {
    const agents = await previewFrozenAgents(comparison);
    return { essential, modes: { ...modes, ...agents }, unchecked: [] };
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    const message = `could not check whether all agents support these rules: ${error.message}`;
    const warning = { file: "", line: 0, path: "", rule: "unchecked", message, warning: true };
    return { essential, modes, unchecked: [warning] };
  }
}
