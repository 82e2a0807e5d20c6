/** The items that only one of two lists has, each in the order of its list. */
interface ListDiff<Item> {
  readonly removed: readonly Item[];
  readonly added: readonly Item[];
}

/**
 * Compares two lists without duplicates by identity. Unchanged documents stay the same objects in the
 * same order, so skipping the common start and end usually leaves only the edit.
 */
export function diffLists<Item>(before: readonly Item[], after: readonly Item[]): ListDiff<Item> {
  if (before === after) return { removed: [], added: [] };
  const shorter = Math.min(before.length, after.length);
  let [start, end] = [0, 0];
  while (start < shorter && before[start] === after[start]) start += 1;
  while (start + end < shorter && before.at(-1 - end) === after.at(-1 - end)) end += 1;
  const older = before.slice(start, before.length - end);
  const newer = after.slice(start, after.length - end);
  if (older.length === 0) return { removed: [], added: newer };
  const removed = new Set(older);
  const added = newer.filter((item) => !removed.delete(item));
  return { removed: [...removed], added };
}
