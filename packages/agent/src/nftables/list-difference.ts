/** What leads from one list without duplicates to another. */
export interface ListDifference {
  readonly removed: readonly string[];
  readonly added: readonly string[];
}

/** What each list was made from and by which change, as long as it is held. */
const origins = new WeakMap<
  readonly string[],
  ListDifference & { readonly before: readonly string[] }
>();

/** Says how a list was made from another, so that nobody has to find out. */
export function rememberDifference(
  before: readonly string[],
  after: readonly string[],
  difference: ListDifference,
): void {
  // Else each list would hold the one before it, back to the first.
  origins.delete(before);
  origins.set(after, { ...difference, before });
}

/** The difference of two lists; where they begin and end alike, nothing is looked up. */
export function listDifference(
  before: readonly string[],
  after: readonly string[],
): ListDifference {
  if (before === after) return { removed: [], added: [] };
  const known = origins.get(after);
  if (known?.before === before) return known;
  const limit = Math.min(before.length, after.length);
  let head = 0;
  while (head < limit && before[head] === after[head]) head += 1;
  let tail = 0;
  let last = before.length - 1;
  const shift = after.length - before.length;
  while (tail < limit - head && before[last] === after[last + shift]) {
    tail += 1;
    last -= 1;
  }
  const old = new Set(before.slice(head, before.length - tail));
  const fresh = new Set(after.slice(head, after.length - tail));
  return {
    removed: [...old].filter((text) => !fresh.has(text)),
    added: [...fresh].filter((text) => !old.has(text)),
  };
}
