import { pause, type Task, type Tasks } from "@ringwall/actor";

/** Counts what each speaker says within a second; then all of it is forgotten. */
export class RateLimit {
  readonly #tasks: Tasks;
  readonly #perSecond: number;
  readonly #said = new Map<string, number>();

  constructor(tasks: Tasks, perSecond: number) {
    this.#tasks = tasks;
    this.#perSecond = perSecond;
  }

  /** Counts one more; true if the speaker has said too much. */
  isExceededBy(speaker: string): boolean {
    if (this.#said.size === 0) this.#tasks.start(this.#forget());
    const said = (this.#said.get(speaker) ?? 0) + 1;
    this.#said.set(speaker, said);
    return said > this.#perSecond;
  }

  *#forget(): Task<void> {
    yield* pause(1000);
    this.#said.clear();
  }
}
