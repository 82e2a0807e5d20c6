/** Parts that are kept for sharing; when there are more, sharing begins anew. */
const PARTS_MAX = 65_536;

/** Longest text of a part that is kept: few have a longer one in common. */
const TEXT_MAX = 4_096;

/** Equal parts, each made once: many workloads have the same. They must never be changed in place. */
export class Parts<Part> {
  readonly #parts = new Map<string, Part>();
  readonly #limit: number;

  constructor(limit: number = PARTS_MAX) {
    this.#limit = limit;
  }

  /** The part that a text stands for. */
  get(text: string, make: () => Part): Part {
    if (text.length > TEXT_MAX) return make();
    const known = this.#parts.get(text);
    if (known !== undefined) return known;
    if (this.#parts.size >= this.#limit) this.#parts.clear();
    const part = make();
    this.#parts.set(text, part);
    return part;
  }
}

/** Works something out once for each shared part. */
export function once<Part extends object, Value>(make: (part: Part) => Value) {
  const known = new WeakMap<Part, Value>();
  return (part: Part): Value => {
    const found = known.get(part);
    if (found !== undefined) return found;
    const value = make(part);
    known.set(part, value);
    return value;
  };
}
