/** Default maximum of interned values. The table is cleared when it is full. */
const MAX_INTERNED = 65_536;

/** Maximum key length to intern. Longer values are rarely shared. */
const MAX_KEY_LENGTH = 4_096;

/**
 * Interns values by a string key, since many workloads have equal ones. Interned values must never
 * be mutated.
 */
export class Interner<Part> {
  readonly #values = new Map<string, Part>();
  readonly #limit: number;

  constructor(limit: number = MAX_INTERNED) {
    this.#limit = limit;
  }

  /** Returns the value for `text`, calling `make` if it is not interned yet. */
  get(text: string, make: () => Part): Part {
    if (text.length > MAX_KEY_LENGTH) return make();
    const known = this.#values.get(text);
    if (known !== undefined) return known;
    if (this.#values.size >= this.#limit) this.#values.clear();
    const part = make();
    this.#values.set(text, part);
    return part;
  }
}
