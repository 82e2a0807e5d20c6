import { HashSlots, smallHash } from "./hash-slots.ts";

/** Options of `StringIndex`. */
interface StringIndexOptions {
  /** Returns the string of an id that was added. */
  readonly textOf: (id: number) => string | undefined;
  /** Number of leading characters to hash. They should distinguish nearly all strings. */
  readonly hashed: number;
}

/**
 * A hash index from strings to small integer ids. It replaces a `Map` for two reasons: a lookup
 * reads one memory location instead of several, and the old tables that a `Map` discards keep each
 * other's entries alive.
 */
export class StringIndex {
  readonly #textOf: (id: number) => string | undefined;
  readonly #hashed: number;
  readonly #slots = new HashSlots();
  /** The last string hashed, with its hash. A failed `find` is usually followed by an `add`. */
  #lastText = "";
  #lastHash = 0;

  constructor({ textOf, hashed }: StringIndexOptions) {
    this.#textOf = textOf;
    this.#hashed = hashed;
  }

  get size(): number {
    return this.#slots.size;
  }

  /** The id of a text; -1 if there is none. */
  find(text: string): number {
    const hash = this.#hashOf(text);
    for (let slot = this.#slots.seek(hash); slot >= 0; slot = this.#slots.seek(hash, slot)) {
      const id = this.#slots.at(slot);
      if (this.#textOf(id) === text) return id;
    }
    return -1;
  }

  /** Adds a string that is not yet present, under an unused id. */
  add(text: string, id: number): void {
    this.#slots.add(this.#hashOf(text), id);
  }

  /** Removes a string. Throws if it is not stored under this id. */
  remove(text: string, id: number): void {
    if (!this.#slots.remove(this.#hashOf(text), id)) {
      throw new Error(`cannot remove ${JSON.stringify(text)}: it is not stored under id ${id}`);
    }
  }

  #hashOf(text: string): number {
    if (text !== this.#lastText) {
      this.#lastText = text;
      this.#lastHash = hashOf(text, this.#hashed);
    }
    return this.#lastHash;
  }
}

function hashOf(text: string, hashed: number): number {
  const length = Math.min(text.length, hashed);
  let hash = length;
  for (let index = 0; index < length; index++) {
    hash = Math.imul(hash ^ text.charCodeAt(index), 0x85ebca6b);
    hash ^= hash >>> 13;
  }
  return smallHash(hash);
}
