import { type Task, type Tasks, yieldToMailbox } from "@ringwall/actor";

/** A deduplicating work queue. Works in slices to keep each step short. */
export class ReconcileQueue<Item> {
  readonly #tasks: Tasks;
  readonly #slice: number;
  readonly #reconcile: (item: Item) => void;
  readonly #waiting = new Set<Item>();
  #isRunning = false;

  /** `slice` is the maximum number of items that are reconciled in one step. */
  constructor(tasks: Tasks, slice: number, reconcile: (item: Item) => void) {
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
    let budget = this.#slice;
    for (const item of this.#waiting) {
      if (budget === 0) return true;
      budget -= 1;
      this.#waiting.delete(item);
      this.#reconcile(item);
    }
    return false;
  }
}
