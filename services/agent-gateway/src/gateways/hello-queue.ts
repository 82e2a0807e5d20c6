import { type Delivery, type Task, type Tasks, yieldToMailbox } from "@ringwall/actor";
import { selectSlice } from "../session/reconcile-queue.ts";
import type { UrgentWorkloads } from "../session/urgent-workloads.ts";

/** Number of Hellos that are answered before the other messages in the mailbox get their turn. */
const HELLOS_PER_TURN = 8;

/** A Hello that has yet to be answered. `isLate` is true if NATS did not route it to this gateway. */
export interface WaitingHello {
  readonly hello: Delivery;
  readonly isLate: boolean;
  /** Monotonic. */
  readonly receivedMs: number;
}

/**
 * Takes a storm of Hellos out of the mailbox, where a quarantine's versions would wait behind them. It
 * keeps each workload's latest Hello, and answers those of urgent hosts first.
 */
export class HelloQueue {
  readonly #tasks: Tasks;
  readonly #urgent: UrgentWorkloads;
  readonly #answer: (waiting: WaitingHello) => void;
  readonly #waiting = new Map<string, WaitingHello>();
  /** Hellos that were answered in this turn. `#run` is running unless it is 0. */
  #answered = 0;

  constructor(tasks: Tasks, urgent: UrgentWorkloads, answer: (waiting: WaitingHello) => void) {
    this.#tasks = tasks;
    this.#urgent = urgent;
    this.#answer = answer;
  }

  has(workload: string): boolean {
    return this.#waiting.has(workload);
  }

  /** Answers a Hello now if this turn has room for it, and otherwise later. */
  add(workload: string, waiting: WaitingHello): void {
    if (this.#answered >= HELLOS_PER_TURN) {
      this.#waiting.set(workload, waiting);
      return;
    }
    this.#answered += 1;
    this.#answer(waiting);
    if (this.#answered === 1) this.#tasks.start(this.#run());
  }

  /** Drops the waiting Hellos. Their agents repeat them. */
  clear(): void {
    this.#waiting.clear();
  }

  *#run(): Task<void> {
    while (this.#answered > 0) {
      yield* yieldToMailbox();
      const slice = selectSlice(this.#waiting, this.#urgent.hosts(), HELLOS_PER_TURN);
      this.#answered = slice.length;
      for (const workload of slice) {
        const waiting = this.#waiting.get(workload);
        this.#waiting.delete(workload);
        if (waiting !== undefined) this.#answer(waiting);
      }
    }
  }
}
