import type { Inputs } from "@ringwall/wire";

/**
 * True if `a` is older than `b`: its generation is lower, or the generations are equal and its
 * config sequence or registry revision is lower.
 */
export function isBelow(a: Inputs | undefined, b: Inputs): boolean {
  if (a === undefined || a.generation !== b.generation) return (a?.generation ?? 0n) < b.generation;
  return a.configSequence < b.configSequence || a.registryRevision < b.registryRevision;
}

/** Formats inputs for messages. */
export function inputsText(inputs: Inputs | undefined): string {
  return inputs === undefined
    ? "none"
    : `${inputs.generation}/${inputs.configSequence}/${inputs.registryRevision}`;
}
