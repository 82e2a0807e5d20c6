/** The items removed and added between two duplicate-free lists. */
export interface ListDifference {
  readonly removed: readonly string[];
  readonly added: readonly string[];
}

/**
 * Diffs two lists. Any order gives the right result, but sorted lists are fastest: only their
 * differing items go through a hash lookup.
 */
export function listDifference(
  before: readonly string[],
  after: readonly string[],
): ListDifference {
  if (before === after) return { removed: [], added: [] };
  let [oldEnd, freshEnd] = [before.length, after.length];
  while (oldEnd > 0 && freshEnd > 0 && before[oldEnd - 1] === after[freshEnd - 1]) {
    oldEnd -= 1;
    freshEnd -= 1;
  }
  const old = new Set<string>();
  const fresh = new Set<string>();
  let next = 0;
  for (let at = 0; at < oldEnd; at += 1) {
    const text = before[at] ?? "";
    while (next < freshEnd && after[next] !== text && (after[next] ?? "") < text) {
      fresh.add(after[next++] ?? "");
    }
    if (after[next] === text) next += 1;
    else old.add(text);
  }
  for (const text of after.slice(next, freshEnd)) fresh.add(text);
  return {
    removed: [...old].filter((text) => !fresh.has(text)),
    added: [...fresh].filter((text) => !old.has(text)),
  };
}
