import { type Task, type Tasks, yieldToMailbox } from "@ringwall/actor";
import type { Session } from "./session.ts";

/** Maximum number of sessions reconciled in one step. */
const SLICE = 256;

/** A deduplicating work queue of sessions to reconcile. Works in slices to keep each step short. */
export class ReconcileQueue {
  readonly #tasks: Tasks;
  readonly #reconcile: (session: Session) => void;
  readonly #waiting = new Set<Session>();
  #isRunning = false;

  constructor(tasks: Tasks, reconcile: (session: Session) => void) {
    this.#tasks = tasks;
    this.#reconcile = reconcile;
  }

  /** Enqueues a session unless it is already queued. */
  add(session: Session): void {
    this.#waiting.add(session);
  }

  /** Enqueues the sessions that are not already queued. */
  addAll(sessions: Iterable<Session>): void {
    for (const session of sessions) this.#waiting.add(session);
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

  /** Reconciles one slice of the queue. Returns true if sessions remain. */
  #reconcileSlice(): boolean {
    let budget = SLICE;
    for (const session of this.#waiting) {
      if (budget === 0) return true;
      budget -= 1;
      this.#waiting.delete(session);
      this.#reconcile(session);
    }
    return false;
  }
}
