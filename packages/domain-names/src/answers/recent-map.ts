/** A map in the order of the last write, which drops its oldest entry when it is full. */
export class RecentMap<Value> extends Map<string, Value> {
  readonly #limit: number;

  constructor(limit: number) {
    super();
    this.#limit = limit;
  }

  /** Writes an entry, and returns the value that had to make room for it. */
  put(key: string, value: Value): Value | undefined {
    this.delete(key);
    this.set(key, value);
    return this.size > this.#limit ? this.takeOldest() : undefined;
  }

  takeOldest(): Value | undefined {
    const [oldest] = this;
    if (oldest !== undefined) this.delete(oldest[0]);
    return oldest?.[1];
  }
}
