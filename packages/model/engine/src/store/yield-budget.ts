/** A work budget for cooperative scheduling: counts work and signals when to yield. */
export class YieldBudget {
  readonly #every: number;
  #done = 0;

  /** `every` is the number of work units between yields. */
  constructor(every: number) {
    this.#every = every;
  }

  /** Accounts for upcoming work. Returns true if the caller should yield before doing it. */
  isDue(units: number): boolean {
    this.#done += units;
    if (this.#done <= this.#every) return false;
    this.#done = units;
    return true;
  }
}
