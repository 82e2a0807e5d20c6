import { formatSelector } from "@ringwall/labels";
import type { SelectorSpec } from "@ringwall/policy";

type Labels = Readonly<Record<string, string>>;

/** A selector with more keys or values than this is no easier to read than a list of ids. */
const KEYS_MAX = 3;
const VALUES_MAX = 4;
/** Maximum number of candidate keys, so that a set of them fits in a 32-bit mask. */
const TERMS_MAX = 31;

/**
 * Finds the shortest selector that matches all `members` and none of the `nonMembers`,
 * using at most three keys with four values each. Undefined if there is none.
 */
export function exactSelector(
  members: readonly Labels[],
  nonMembers: readonly Labels[],
): SelectorSpec | undefined {
  const terms = Object.keys(members[0] ?? {}).flatMap((key): [string, readonly string[]][] => {
    const values = new Set<string>();
    for (const labels of members) {
      const value = Object.hasOwn(labels, key) ? labels[key] : undefined;
      if (value === undefined || values.add(value).size > VALUES_MAX) return [];
    }
    return [[key, [...values].sort()]];
  });
  terms.splice(TERMS_MAX);
  // Reduce each non-member to a bit mask of the terms it satisfies. Few masks are distinct.
  const others = new Set<number>();
  for (const labels of nonMembers) {
    let satisfied = 0;
    for (const [at, [key, values]] of terms.entries()) {
      if (values.includes(labels[key] ?? "")) satisfied |= 1 << at;
    }
    others.add(satisfied);
  }
  let best: string | undefined;
  let found: SelectorSpec | undefined;
  const narrow = (selector: SelectorSpec, rest: readonly number[], from: number) => {
    const keys = Object.keys(selector).length;
    if (rest.length === 0 && keys > 0) {
      const text = formatSelector(selector);
      if (best === undefined || text.length < best.length) [best, found] = [text, selector];
      return;
    }
    if (keys === KEYS_MAX) return;
    for (const [at, [key, values]] of terms.entries()) {
      if (at < from) continue;
      const left = rest.filter((satisfied) => (satisfied & (1 << at)) !== 0);
      if (left.length < rest.length || rest.length === 0) {
        narrow({ ...selector, [key]: values }, left, at + 1);
      }
    }
  };
  narrow({}, [...others], 0);
  return found;
}
