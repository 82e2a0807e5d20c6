import { setImmediate as nextTurn } from "node:timers/promises";

/** An update needs dozens of turns of the event loop, and may wait this long at each. */
const SLICE_MS = 1;

/** Visits the items in order, and regularly yields to the event loop. */
export async function forEachYielding<Item>(
  items: Iterable<Item>,
  visit: (item: Item) => void,
): Promise<void> {
  let sinceMs = performance.now();
  for (const item of items) {
    if (performance.now() - sinceMs >= SLICE_MS) {
      await nextTurn();
      sinceMs = performance.now();
    }
    visit(item);
  }
}
