/**
 * Binary search. Returns the first index whose item satisfies `holds`, or `items.length`. The
 * predicate must be monotonic.
 */
export function firstIndex<Item>(items: readonly Item[], holds: (item: Item) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const item = items[middle];
    if (item === undefined || holds(item)) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  return low;
}
