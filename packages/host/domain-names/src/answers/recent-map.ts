/** A map in the order of the last write, which drops its oldest entry when it is full. */
export class RecentMap<Value> extends Map<string, Value> {
  readonly #limit: number;
  /** Kept between evictions, because a new iterator walks past all deleted entries. */
  #cursor: Iterator<[string, Value], undefined> | undefined;

  constructor(limit: number) {
    super();
    this.#limit = limit;
  }

  /** Writes an entry, and returns the value that had to make room for it. */
  put(key: string, value: Value): Value | undefined {
    this.delete(key);
    this.set(key, value);
    if (this.size > this.#limit) return this.takeOldest();
    // An idle iterator would retain each hash table that the map replaces.
    this.#cursor = undefined;
    return undefined;
  }

  takeOldest(): Value | undefined {
    this.#cursor ??= this.entries();
    const oldest = this.#cursor.next().value;
    if (oldest !== undefined) this.delete(oldest[0]);
    return oldest?.[1];
  }
}
