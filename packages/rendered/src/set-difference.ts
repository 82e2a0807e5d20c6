import { compareBytes } from "@ringwall/byte-order";
import { type Canonical, type SetKind, sealSet, setDigest } from "./brand.ts";
import { difference } from "./sets.ts";

/** What leads from one canonical set to another. */
interface SetDifference {
  /** Texts of the later set only. */
  readonly added: Canonical<string[]>;
  /** Texts of the earlier set only. */
  readonly removed: Canonical<string[]>;
}

/** Held as long as both sets are: the outer key is the earlier set, the inner one the later. */
const differences = new WeakMap<readonly string[], WeakMap<readonly string[], SetDifference>>();

/**
 * The difference of two canonical sets, undefined if they are equal. Each pair is computed once,
 * however many rules and bodies share the two sets.
 */
export function setDifference(
  from: Canonical<string[]>,
  to: Canonical<string[]>,
  kind: SetKind,
): SetDifference | undefined {
  if (from === to) return undefined;
  const known = knownDifference(from, to);
  if (known !== undefined) return known;
  const digest = setDigest(from);
  if (digest !== undefined && digest === setDigest(to)) return undefined;
  const found = compute(from, to, kind);
  return found && remember(from, to, found);
}

/** The difference of two sets if it is at hand: they were compared, or a delta led from a large one. */
export function knownDifference(
  from: readonly string[],
  to: readonly string[],
): SetDifference | undefined {
  return differences.get(from)?.get(to);
}

/** Notes the difference of two sets of peers that can differ in `named` ones only, at the cost of those. */
export function noteDifference(
  from: readonly string[],
  to: readonly string[],
  named: Canonical<string[]>,
): void {
  const notBefore = difference(named, from);
  const notAfter = difference(named, to);
  const added = sealSet(difference(notBefore, notAfter), "peers");
  const removed = sealSet(difference(notAfter, notBefore), "peers");
  if (added.length + removed.length > 0) remember(from, to, { added, removed });
}

function remember(from: readonly string[], to: readonly string[], found: SetDifference) {
  const later = differences.get(from);
  if (later === undefined) differences.set(from, new WeakMap([[to, found]]));
  else later.set(to, found);
  return found;
}

function compute(
  from: readonly string[],
  to: readonly string[],
  kind: SetKind,
): SetDifference | undefined {
  const added: string[] = [];
  const removed: string[] = [];
  let i = 0;
  let j = 0;
  while (i < from.length && j < to.length) {
    const earlier = from[i] ?? "";
    const later = to[j] ?? "";
    if (earlier === later) {
      i++;
      j++;
    } else if (compareBytes(earlier, later) < 0) {
      removed.push(earlier);
      i++;
    } else {
      added.push(later);
      j++;
    }
  }
  for (; i < from.length; i++) removed.push(from[i] ?? "");
  for (; j < to.length; j++) added.push(to[j] ?? "");
  if (added.length + removed.length === 0) return undefined;
  return { added: sealSet(added, kind), removed: sealSet(removed, kind) };
}
