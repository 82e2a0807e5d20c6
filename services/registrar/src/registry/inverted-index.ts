const NONE: ReadonlySet<string> = new Set();

/** An inverted index from terms to ids. */
export class InvertedIndex {
  /** Most terms have a single id, which is stored without a set. */
  readonly #ids = new Map<string, string | Set<string>>();
  readonly #shared = new Set<string>();

  /** The terms that have more than one id, unordered. */
  get shared(): ReadonlySet<string> {
    return this.#shared;
  }

  /** Returns all terms, unordered. */
  terms(): IterableIterator<string> {
    return this.#ids.keys();
  }

  /**
   * Returns the ids that have the term. Do not retain the set, because later updates may change it.
   */
  of(term: string): ReadonlySet<string> {
    const ids = this.#ids.get(term) ?? NONE;
    return typeof ids === "string" ? new Set([ids]) : ids;
  }

  /** Replaces an id's terms, touching only those that differ. */
  move(id: string, before: readonly string[], after: readonly string[]): void {
    for (const term of before) {
      if (!after.includes(term)) this.#remove(term, id);
    }
    for (const term of after) {
      if (!before.includes(term)) this.#add(term, id);
    }
  }

  clear(): void {
    this.#ids.clear();
    this.#shared.clear();
  }

  #add(term: string, id: string): void {
    const ids = this.#ids.get(term);
    if (ids === undefined) {
      this.#ids.set(term, id);
    } else if (typeof ids !== "string") {
      ids.add(id);
    } else if (ids !== id) {
      this.#ids.set(term, new Set([ids, id]));
      this.#shared.add(term);
    }
  }

  #remove(term: string, id: string): void {
    const ids = this.#ids.get(term);
    if (ids === id) {
      this.#ids.delete(term);
    } else if (typeof ids === "object" && ids.delete(id) && ids.size === 1) {
      for (const last of ids) this.#ids.set(term, last);
      this.#shared.delete(term);
    }
  }
}
