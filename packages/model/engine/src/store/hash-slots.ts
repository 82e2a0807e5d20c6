const INITIAL_SLOTS = 16;
/** A slot is two adjacent integers: the id plus 1 (0 if the slot is free), and the hash. */
const SLOT = 2;
const HELD = 0;
const HASH = 1;

/**
 * A hash table of small integer ids. It uses open addressing with linear probing, so a lookup reads
 * one memory location and allocates nothing. Keys are not stored: the caller must compare each
 * candidate with the key that it wants.
 */
export class HashSlots {
  #slots = new Int32Array(INITIAL_SLOTS * SLOT);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Returns the first slot with this hash, or the next one after `behind`. -1 if there is none. */
  seek(hash: number, behind?: number): number {
    let slot = behind === undefined ? this.#home(hash) : this.#after(behind);
    while (this.#slots[slot + HELD] !== 0) {
      if (this.#slots[slot + HASH] === hash) return slot;
      slot = this.#after(slot);
    }
    return -1;
  }

  /** Returns the id in a slot that `seek` found. */
  at(slot: number): number {
    return (this.#slots[slot + HELD] ?? 0) - 1;
  }

  /** Adds an id, which must not be present. */
  add(hash: number, id: number): void {
    this.#put(hash, id);
    this.#size += 1;
    if (this.#size * 4 * SLOT > this.#slots.length * 3) this.#grow(this.#slots.length * 2);
  }

  /** Removes an id. Returns false if it is not stored under this hash. */
  remove(hash: number, id: number): boolean {
    let slot = this.seek(hash);
    while (slot >= 0 && this.at(slot) !== id) slot = this.seek(hash, slot);
    if (slot < 0) return false;
    this.#closeGap(slot);
    this.#size -= 1;
    return true;
  }

  #put(hash: number, id: number): void {
    let slot = this.#home(hash);
    while (this.#slots[slot + HELD] !== 0) slot = this.#after(slot);
    this.#slots[slot + HELD] = id + 1;
    this.#slots[slot + HASH] = hash;
  }

  #home(hash: number): number {
    return (hash * SLOT) & (this.#slots.length - 1);
  }

  #after(slot: number): number {
    return (slot + SLOT) & (this.#slots.length - 1);
  }

  /** Backward-shift deletion: moves later entries of the probe chain into the freed slot. */
  #closeGap(freed: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let gap = freed;
    for (let slot = this.#after(freed); slots[slot + HELD] !== 0; slot = this.#after(slot)) {
      const hash = slots[slot + HASH] ?? 0;
      // An entry may move back only if its home slot is at or before the gap.
      if (((slot - this.#home(hash)) & mask) >= ((slot - gap) & mask)) {
        slots[gap + HELD] = slots[slot + HELD] ?? 0;
        slots[gap + HASH] = hash;
        gap = slot;
      }
    }
    slots[gap + HELD] = 0;
  }

  #grow(length: number): void {
    const before = this.#slots;
    this.#slots = new Int32Array(length);
    for (let slot = 0; slot < before.length; slot += SLOT) {
      const held = before[slot + HELD] ?? 0;
      if (held !== 0) this.#put(before[slot + HASH] ?? 0, held - 1);
    }
  }
}

/** Truncates a hash to 30 bits, so that slot offsets stay small integers. */
export function smallHash(hash: number): number {
  return hash & 0x3fff_ffff;
}
