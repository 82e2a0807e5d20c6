import { type Task, waitForSignal } from "./task.ts";
import type { Tasks } from "./tasks.ts";

/** A mutual exclusion lock for tasks. A task that may be dropped must not hold it. */
export class Mutex {
  readonly #tasks: Tasks;
  readonly #signal: string;
  #held = false;

  constructor(tasks: Tasks) {
    this.#tasks = tasks;
    this.#signal = tasks.newSignal();
  }

  /** Runs `body` while no other task holds the mutex. */
  *hold<Result>(body: () => Task<Result>): Task<Result> {
    while (this.#held) yield* waitForSignal(this.#signal);
    this.#held = true;
    try {
      return yield* body();
    } finally {
      this.#held = false;
      this.#tasks.signal(this.#signal);
    }
  }
}
