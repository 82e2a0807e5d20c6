import type { Canonical, SetKind } from "./brand.ts";
import { digestOfSet } from "./digest.ts";
import { RenderedError } from "./errors.ts";
import { noteDifference } from "./set-difference.ts";
import { endpointSet, peerSet, union, without } from "./sets.ts";

/** The members by which a set differs from an earlier one, and its hex digest. */
interface SetEdit {
  readonly kind: SetKind;
  readonly added: readonly string[];
  readonly removed: readonly string[];
  readonly digest: string;
}

/**
 * Applies an edit to a set, or to the empty set if `from` is undefined. For peers,
 * `knownDifference` then returns the step without comparing the sets.
 *
 * @throws RenderedError `corrupt-content` if the result does not have the edit's digest
 */
export function changeSet(
  from: Canonical<string[]> | undefined,
  edit: SetEdit,
): Canonical<string[]> {
  const { kind, digest } = edit;
  const toSet = kind === "peers" ? peerSet : endpointSet;
  const [added, removed] = [toSet(edit.added), toSet(edit.removed)];
  const to = from === undefined ? added : union(without(toSet(from), removed, kind), added, kind);
  const actual = digestOfSet(to, kind);
  if (actual !== digest) {
    throw new RenderedError("corrupt-content", `set has digest ${actual}, expected ${digest}`);
  }
  if (from !== undefined && kind === "peers") noteDifference(from, to, union(added, removed, kind));
  return to;
}
