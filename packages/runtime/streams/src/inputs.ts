import { type CommitPlace, type Inputs, memoize, toHex } from "@ringwall/wire";

const NO_BYTES = new Uint8Array();

/**
 * True if `inputs` are older than `other`: they have an earlier generation or, within the same
 * generation, an earlier commit or an earlier registry revision. Either suffices, so two inputs can
 * each be below the other. Undefined is below any defined value.
 */
export function isBelow(inputs: Inputs | undefined, other: Inputs | undefined): boolean {
  if (inputs === undefined || other === undefined) return other !== undefined;
  if (inputs.generation !== other.generation) return inputs.generation < other.generation;
  return (
    inputs.configSequence < other.configSequence || inputs.registryRevision < other.registryRevision
  );
}

/** True if both are equal or both undefined. */
export function sameInputs(one: Inputs | undefined, other: Inputs | undefined): boolean {
  if (one === other || one === undefined || other === undefined) return one === other;
  return (
    one.generation === other.generation &&
    one.configSequence === other.configSequence &&
    one.registryRevision === other.registryRevision &&
    one.registryTimeUnixMs === other.registryTimeUnixMs &&
    sameBytes(one.commitId, other.commitId) &&
    sameWideSets(one, other)
  );
}

/** True if both renders have the same wide sets, or none. */
export function sameWideSets(one: Inputs | undefined, other: Inputs | undefined): boolean {
  return sameBytes(one?.wideSets ?? NO_BYTES, other?.wideSets ?? NO_BYTES);
}

/** Returns the hex digest of the body that lists a render's wide sets; empty if it has none. */
export function wideSetsOf(inputs: Inputs | undefined): string {
  return inputs?.wideSets === undefined ? "" : hexOf(inputs.wideSets);
}

const hexOf = memoize(toHex);

function sameBytes(one: Uint8Array, other: Uint8Array): boolean {
  if (one === other) return true;
  if (one.length !== other.length) return false;
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false;
  return true;
}

/** True if both name the same takeover, or none. `sameInputs` ignores it, because stored inputs may lack it. */
export function sameTakeover(one: Inputs | undefined, other: Inputs | undefined): boolean {
  const [first, second] = [one?.registryTakeover, other?.registryTakeover];
  return (
    first?.id === second?.id &&
    first?.revision === second?.revision &&
    first?.partition === second?.partition
  );
}

/** A position in the commit history. `Inputs` also satisfies this type. */
export type CommitPosition = Pick<CommitPlace, "generation" | "configSequence">;

/** True if commit `one` was made after `other`. Undefined counts as before every commit. */
export function isLaterCommit(
  one: CommitPosition | undefined,
  other: CommitPosition | undefined,
): boolean {
  if (one === undefined || other === undefined) return one !== undefined;
  return one.generation === other.generation
    ? one.configSequence > other.configSequence
    : one.generation > other.generation;
}

/** Formats the commit of `inputs` as `<sequence>:<hex id>`. */
export function commitName(inputs: Pick<Inputs, "configSequence" | "commitId">): string {
  return `${inputs.configSequence}:${toHex(inputs.commitId)}`;
}
