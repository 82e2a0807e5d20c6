interface Entry<T> {
  readonly value: T;
  readonly weight: number;
}

/**
 * A size-bounded cache with two generations. `rotate()` rotates them and evicts the entries unused
 * since the previous rotation. The cache also rotates when the current generation reaches half of
 * the limit, so the limit holds for any access pattern.
 */
export class GenerationalCache<T> {
  readonly #limit: number;
  readonly #weigh: (value: T) => number;
  readonly #onPromote: (name: string) => void;
  /** The current generation. `#previous` has the previous one's entries that were not used since. */
  #current = new Map<string, Entry<T>>();
  #previous = new Map<string, Entry<T>>();
  #currentWeight = 0;
  #previousWeight = 0;

  /**
   * `limit` bounds the sum of `weigh` over all values. A value heavier than half of the limit is
   * kept with at most one other. `onPromote` is called when an entry is promoted from the previous
   * generation.
   */
  constructor(
    limit: number,
    weigh: (value: T) => number,
    onPromote: (name: string) => void = () => undefined,
  ) {
    this.#limit = limit;
    this.#weigh = weigh;
    this.#onPromote = onPromote;
  }

  /** Total weight of the cached values. */
  get weight(): number {
    return this.#currentWeight + this.#previousWeight;
  }

  /** Returns a cached value and marks it as used. */
  get(name: string): T | undefined {
    const found = this.#current.get(name);
    if (found !== undefined) return found.value;
    const earlier = this.#previous.get(name);
    if (earlier === undefined) return undefined;
    this.delete(name);
    this.#put(name, earlier);
    this.#onPromote(name);
    return earlier.value;
  }

  /** Adds or replaces a value. */
  set(name: string, value: T): void {
    this.delete(name);
    this.#put(name, { value, weight: this.#weigh(value) });
  }

  delete(name: string): void {
    this.#currentWeight -= this.#current.get(name)?.weight ?? 0;
    this.#previousWeight -= this.#previous.get(name)?.weight ?? 0;
    this.#current.delete(name);
    this.#previous.delete(name);
  }

  /** Rotates the generations, evicting the entries unused since the previous rotation. */
  rotate(): void {
    this.#previous = this.#current;
    this.#previousWeight = this.#currentWeight;
    this.#current = new Map();
    this.#currentWeight = 0;
  }

  #put(name: string, entry: Entry<T>): void {
    if (this.#current.size > 0 && this.#currentWeight + entry.weight > this.#limit / 2)
      this.rotate();
    this.#current.set(name, entry);
    this.#currentWeight += entry.weight;
  }
}
