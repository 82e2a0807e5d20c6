import { type CommitPlace, type Inputs, toHex } from "@ringwall/wire";

/**
 * True if `inputs` are below `other`: of an earlier generation or, within one, with an earlier
 * configuration or an earlier registry, whatever the other component says. Absent inputs are below
 * everything that is not absent.
 */
export function isBelow(inputs: Inputs | undefined, other: Inputs | undefined): boolean {
  if (inputs === undefined || other === undefined) return other !== undefined;
  if (inputs.generation !== other.generation) return inputs.generation < other.generation;
  return (
    inputs.configSequence < other.configSequence || inputs.registryRevision < other.registryRevision
  );
}

/** True for equal inputs, or if both are absent. Written out, as a commit asks it of every partition. */
export function sameInputs(one: Inputs | undefined, other: Inputs | undefined): boolean {
  if (one === other || one === undefined || other === undefined) return one === other;
  return (
    one.generation === other.generation &&
    one.configSequence === other.configSequence &&
    one.registryRevision === other.registryRevision &&
    one.registryTimeUnixMs === other.registryTimeUnixMs &&
    one.commitId.length === other.commitId.length &&
    one.commitId.every((byte, at) => byte === other.commitId[at])
  );
}

/** A place in the order of commits; inputs have one too. */
export type PlaceInCommits = Pick<CommitPlace, "generation" | "configSequence">;

/** True if one commit was made after another. No place at all is before every commit. */
export function isLaterCommit(
  one: PlaceInCommits | undefined,
  other: PlaceInCommits | undefined,
): boolean {
  if (one === undefined || other === undefined) return one !== undefined;
  return one.generation === other.generation
    ? one.configSequence > other.configSequence
    : one.generation > other.generation;
}

/** A commit as inputs name it: `<sequence>:<id in hex>`. */
export function commitName(inputs: Pick<Inputs, "configSequence" | "commitId">): string {
  return `${inputs.configSequence}:${toHex(inputs.commitId)}`;
}
