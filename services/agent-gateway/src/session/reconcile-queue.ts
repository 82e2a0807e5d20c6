import { type Task, type Tasks, yieldToMailbox } from "@ringwall/actor";

/** The keys of a Set or a Map, in the order in which they were added. */
type Keys<Item> = Pick<ReadonlySet<Item>, "has" | "size"> & { keys(): Iterable<Item> };

/** Returns up to `count` of the waiting items: the urgent ones in their order, and then the oldest. */
export function selectSlice<Item>(
  waiting: Keys<Item>,
  urgent: Iterable<Item | undefined>,
  count: number,
): Item[] {
  const slice = new Set<Item>();
  for (const items of waiting.size > 1 ? [urgent, waiting.keys()] : [waiting.keys()]) {
    for (const item of items) {
      if (slice.size === count) break;
      if (item !== undefined && waiting.has(item)) slice.add(item);
    }
  }
  return [...slice];
}

/** A deduplicating work queue. Works in slices to keep each step short. */
export class ReconcileQueue<Item> {
  readonly #tasks: Tasks;
  readonly #slice: number;
  readonly #reconcile: (item: Item) => void;
  readonly #urgent: () => Iterable<Item | undefined>;
  readonly #waiting = new Set<Item>();
  #isRunning = false;

  /**
   * `slice` is the maximum number of items that are reconciled in one step. The items that `urgent` lists
   * overtake the others.
   */
  constructor(
    tasks: Tasks,
    slice: number,
    urgent: () => Iterable<Item | undefined>,
    reconcile: (item: Item) => void,
  ) {
    this.#urgent = urgent;
    this.#tasks = tasks;
    this.#slice = slice;
    this.#reconcile = reconcile;
  }

  /** Enqueues an item unless it is already queued. */
  add(item: Item): void {
    this.#waiting.add(item);
  }

  /**
   * Call at the end of each step. Reconciles one slice, and yields to the mailbox before the next.
   */
  work(): void {
    if (!this.#isRunning && this.#waiting.size > 0) this.#tasks.start(this.#run());
  }

  *#run(): Task<void> {
    this.#isRunning = true;
    while (this.#reconcileSlice()) yield* yieldToMailbox();
    this.#isRunning = false;
  }

  /** Reconciles one slice of the queue. Returns true if items remain. */
  #reconcileSlice(): boolean {
    for (let budget = this.#slice; budget > 0 && this.#waiting.size > 0;) {
      for (const item of selectSlice(this.#waiting, this.#urgent(), budget)) {
        budget -= 1;
        this.#waiting.delete(item);
        this.#reconcile(item);
      }
    }
    return this.#waiting.size > 0;
  }
}
