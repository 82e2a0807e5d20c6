import type { Task } from "./task.ts";
import type { Tasks } from "./tasks.ts";

/** Runs tasks in FIFO order, at most `limit` at a time. */
export class TaskQueue {
  readonly #tasks: Tasks;
  readonly #limit: number;
  readonly #waiting: (() => Task<void>)[] = [];
  #running = 0;
  #isStarting = false;

  constructor(tasks: Tasks, limit: number) {
    this.#tasks = tasks;
    this.#limit = limit;
  }

  /** Number of running tasks. */
  get running(): number {
    return this.#running;
  }

  /** Enqueues a task. An exception from the task propagates out of the step. */
  add(work: () => Task<void>): void {
    this.#waiting.push(work);
    this.#startSome();
  }

  #startSome(): void {
    // Reentrancy guard: if a task finishes synchronously, the outer loop starts the next one.
    if (this.#isStarting) return;
    this.#isStarting = true;
    while (this.#running < this.#limit) {
      const work = this.#waiting.shift();
      if (work === undefined) break;
      this.#running += 1;
      this.#tasks.start(this.#run(work));
    }
    this.#isStarting = false;
  }

  *#run(work: () => Task<void>): Task<void> {
    yield* work();
    this.#running -= 1;
    this.#startSome();
  }
}
