interface Entry<T> {
  readonly value: T;
  readonly weight: number;
}

/**
 * A size-bounded cache with two generations. `turn()` rotates them and evicts the entries unused
 * since the previous rotation. The cache also rotates when the current generation reaches half of
 * the limit, so the limit holds for any access pattern.
 */
export class Recent<T> {
  readonly #limit: number;
  readonly #weigh: (value: T) => number;
  readonly #again: (name: string) => void;
  /** The current generation. `#before` has the previous one's entries that were not used since. */
  #now = new Map<string, Entry<T>>();
  #before = new Map<string, Entry<T>>();
  #nowWeight = 0;
  #beforeWeight = 0;

  /**
   * `limit` bounds the sum of `weigh` over all values. A value heavier than half of the limit is
   * kept with at most one other. `again` is called when an entry is promoted from the previous
   * generation.
   */
  constructor(
    limit: number,
    weigh: (value: T) => number,
    again: (name: string) => void = () => undefined,
  ) {
    this.#limit = limit;
    this.#weigh = weigh;
    this.#again = again;
  }

  /** Total weight of the cached values. */
  get weight(): number {
    return this.#nowWeight + this.#beforeWeight;
  }

  /** Returns a cached value and marks it as used. */
  get(name: string): T | undefined {
    const found = this.#now.get(name);
    if (found !== undefined) return found.value;
    const earlier = this.#before.get(name);
    if (earlier === undefined) return undefined;
    this.delete(name);
    this.#put(name, earlier);
    this.#again(name);
    return earlier.value;
  }

  /** Adds or replaces a value. */
  set(name: string, value: T): void {
    this.delete(name);
    this.#put(name, { value, weight: this.#weigh(value) });
  }

  delete(name: string): void {
    this.#nowWeight -= this.#now.get(name)?.weight ?? 0;
    this.#beforeWeight -= this.#before.get(name)?.weight ?? 0;
    this.#now.delete(name);
    this.#before.delete(name);
  }

  /** Rotates the generations, evicting the entries unused since the previous rotation. */
  turn(): void {
    this.#before = this.#now;
    this.#beforeWeight = this.#nowWeight;
    this.#now = new Map();
    this.#nowWeight = 0;
  }

  #put(name: string, entry: Entry<T>): void {
    if (this.#now.size > 0 && this.#nowWeight + entry.weight > this.#limit / 2) this.turn();
    this.#now.set(name, entry);
    this.#nowWeight += entry.weight;
  }
}
