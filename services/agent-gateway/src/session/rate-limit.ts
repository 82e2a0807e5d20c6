import { pause, type Task, type Tasks } from "@ringwall/actor";

/** A fixed-window rate limiter: counts messages per sender and resets all counts after a second. */
export class RateLimit {
  readonly #tasks: Tasks;
  readonly #perSecond: number;
  readonly #counts = new Map<string, number>();

  constructor(tasks: Tasks, perSecond: number) {
    this.#tasks = tasks;
    this.#perSecond = perSecond;
  }

  /** Counts one message. Returns true if the sender has exceeded the limit by more than `extra`. */
  isExceededBy(speaker: string, extra = 0): boolean {
    if (this.#counts.size === 0) this.#tasks.start(this.#resetAfterWindow());
    const said = (this.#counts.get(speaker) ?? 0) + 1;
    this.#counts.set(speaker, said);
    return said > this.#perSecond + extra;
  }

  *#resetAfterWindow(): Task<void> {
    yield* pause(1000);
    this.#counts.clear();
  }
}
