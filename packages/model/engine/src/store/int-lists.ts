const INITIAL_LENGTH = 256;
/** A list header is two integers: START (item offset, or the inlined item) and STATE. */
const HEAD = 2;
const START = 0;
const STATE = 1;
/** STATE is `length << ROOM_BITS | room`. `room` is 0 without storage, else log2(capacity) + 1. */
const ROOM_BITS = 5;
const ROOM_MASK = (1 << ROOM_BITS) - 1;
const NO_ROOM = 0;
const ROOM_FOR_ONE = 1;
const NONE = -1;
/** Number of power-of-two size classes. */
const ROOMS = 31;

/** Where a one-item list stores its item: inline in its header, or in the shared item array. */
type SingleItems = "in heads" | "among items";

/**
 * An arena of growable lists of 32-bit integers. Lists are identified by small integers and start
 * out empty. Capacities are powers of two, and freed blocks are reused.
 *
 * Most lists have one item. The "in heads" mode stores it inline in the header, which saves a
 * memory access, but then `items` and `start` must not be used.
 */
export class IntLists {
  readonly #hasSingles: boolean;
  #items = new Int32Array(INITIAL_LENGTH);
  #end = 0;
  /** Header fields are adjacent, so reading a header touches one cache line. */
  #heads = new Int32Array(HEAD * 64);
  /** Head of the free list for each size class. A free block's first item links to the next. */
  readonly #free = new Int32Array(ROOMS).fill(NONE);

  constructor(singles: SingleItems = "among items") {
    this.#hasSingles = singles === "in heads";
  }

  length(list: number): number {
    return (this.#heads[list * HEAD + STATE] ?? 0) >>> ROOM_BITS;
  }

  at(list: number, index: number): number {
    const start = this.#heads[list * HEAD + START] ?? 0;
    return this.#isInHead(list) ? start : (this.#items[start + index] ?? 0);
  }

  put(list: number, index: number, value: number): void {
    if (this.#isInHead(list)) {
      this.#heads[list * HEAD + START] = value;
    } else {
      this.#items[(this.#heads[list * HEAD + START] ?? 0) + index] = value;
    }
  }

  /**
   * The backing array of all lists. A list's items begin at `start`. Valid until the next write.
   */
  get items(): Int32Array {
    return this.#items;
  }

  /** Where a list's items begin. */
  start(list: number): number {
    return this.#heads[list * HEAD + START] ?? 0;
  }

  /** Appends a value and returns its index. */
  push(list: number, value: number): number {
    const head = list * HEAD;
    if (this.#hasSingles && this.#heads[head + STATE] === NO_ROOM) {
      this.#heads[head + START] = value;
      this.#heads[head + STATE] = (1 << ROOM_BITS) | ROOM_FOR_ONE;
      return 0;
    }
    const length = this.length(list);
    if (length >= (1 << this.#room(list)) >>> 1) this.#reserve(list, length + 1);
    this.put(list, length, value);
    this.#putLength(list, length + 1);
    return length;
  }

  /** Removes the value at an index; the last one takes its place and is returned. */
  swapOut(list: number, index: number): number {
    const last = this.length(list) - 1;
    const moved = this.at(list, last);
    this.put(list, index, moved);
    this.#putLength(list, last);
    return moved;
  }

  /** Removes a value, if present. Takes linear time. */
  remove(list: number, value: number): void {
    let index = this.length(list) - 1;
    while (index >= 0 && this.at(list, index) !== value) index -= 1;
    if (index >= 0) this.swapOut(list, index);
    if (this.length(list) === 0) this.clear(list);
  }

  /** Replaces a list by the first `length` values. */
  fill(list: number, values: ArrayLike<number>, length = values.length): void {
    if (length === 0) {
      this.clear(list);
      return;
    }
    this.truncate(list);
    this.#reserve(list, length);
    if (this.#isInHead(list)) {
      this.#heads[list * HEAD + START] = values[0] ?? 0;
    } else {
      const start = this.start(list);
      for (let index = 0; index < length; index++) this.#items[start + index] = values[index] ?? 0;
    }
    this.#putLength(list, length);
  }

  /** Empties a list and frees its storage. */
  clear(list: number): void {
    const room = this.#room(list);
    if (room !== NO_ROOM) {
      if (!this.#isInHead(list)) this.#release(this.start(list), room);
      this.#heads[list * HEAD + STATE] = NO_ROOM;
    }
  }

  /** Empties a list but keeps its storage. */
  truncate(list: number): void {
    if (this.length(list) > 0) this.#putLength(list, 0);
  }

  /** A copy of one list. */
  toArray(list: number): number[] {
    const values = new Array<number>(this.length(list));
    for (let index = 0; index < values.length; index++) values[index] = this.at(list, index);
    return values;
  }

  #room(list: number): number {
    return (this.#heads[list * HEAD + STATE] ?? 0) & ROOM_MASK;
  }

  /** True if the list stores its only item, if any, inline in the header's START field. */
  #isInHead(list: number): boolean {
    return this.#hasSingles && this.#room(list) === ROOM_FOR_ONE;
  }

  #putLength(list: number, length: number): void {
    this.#heads[list * HEAD + STATE] = (length << ROOM_BITS) | this.#room(list);
  }

  /** Ensures that a list has capacity for `needed` values. */
  #reserve(list: number, needed: number): void {
    const head = list * HEAD;
    if (head + HEAD > this.#heads.length) this.#heads = growArray(this.#heads, head + HEAD);
    const room = this.#room(list);
    if (room !== NO_ROOM && needed <= 1 << (room - 1)) return;
    const power = needed === 1 ? 0 : 32 - Math.clz32(needed - 1);
    const length = this.length(list);
    const isInHead = this.#hasSingles && power === 0;
    const start = isInHead ? 0 : this.#take(power);
    for (let index = 0; index < length; index++) this.#items[start + index] = this.at(list, index);
    if (room !== NO_ROOM && !this.#isInHead(list)) this.#release(this.start(list), room);
    this.#heads[head + START] = start;
    this.#heads[head + STATE] = (length << ROOM_BITS) | (power + 1);
  }

  #take(power: number): number {
    const free = this.#free[power] ?? NONE;
    if (free !== NONE) {
      this.#free[power] = this.#items[free] ?? NONE;
      return free;
    }
    const start = this.#end;
    this.#end += 1 << power;
    if (this.#end > this.#items.length) this.#items = growArray(this.#items, this.#end);
    return start;
  }

  #release(start: number, room: number): void {
    const power = room - 1;
    this.#items[start] = this.#free[power] ?? NONE;
    this.#free[power] = start;
  }
}

/**
 * Copies `values` into a larger array of at least `needed` items and detaches the old buffer, which
 * must not be read again. Detaching frees the memory at once. Otherwise hundreds of megabytes would
 * pile up and trigger a garbage collection. The array is copied because a new buffer's untouched
 * pages use no memory, whereas a `transfer` to a longer buffer writes all of them.
 */
export function growArray(
  values: Int32Array<ArrayBuffer>,
  needed: number,
): Int32Array<ArrayBuffer> {
  const longer = new Int32Array(Math.max(needed, values.length * 2));
  longer.set(values);
  values.buffer.transfer(0);
  return longer;
}
