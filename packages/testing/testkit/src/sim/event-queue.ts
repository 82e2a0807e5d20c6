interface Entry {
  readonly order: number;
  readonly call: () => void;
  state: "due" | "called" | "cancelled";
}

/** Minimum number of cancelled entries that justifies rebuilding the heap. */
const LEAST_CANCELLED = 256;

/** An event queue in virtual time. Events due at the same time run in FIFO order. */
export class EventQueue {
  /** A binary min-heap in two parallel arrays, because an array of only numbers is compact. */
  #times: number[] = [];
  #entries: Entry[] = [];
  #nowMs = 0;
  #order = 0;
  /** Number of cancelled entries still in the heap. */
  #cancelled = 0;

  /** Virtual milliseconds since the beginning. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** Number of pending entries. */
  get size(): number {
    return this.#entries.length - this.#cancelled;
  }

  /** When the next entry is due; undefined if there is none. */
  get nextMs(): number | undefined {
    this.#dropCancelled();
    return this.#times[0];
  }

  /** Schedules `call` after `delayMs`. Returns a function that cancels it. */
  after(delayMs: number, call: () => void): () => void {
    this.#order += 1;
    const entry: Entry = { order: this.#order, call, state: "due" };
    this.#up(this.#entries.length, this.#nowMs + Math.max(0, delayMs), entry);
    return () => {
      if (entry.state === "due") {
        entry.state = "cancelled";
        this.#cancelled += 1;
        this.#dropManyCancelled();
      }
    };
  }

  /** Moves time to the next entry and calls it; false if there is none. */
  runNext(): boolean {
    this.#dropCancelled();
    const entry = this.#entries[0];
    if (entry === undefined) return false;
    this.#nowMs = this.#times[0] ?? this.#nowMs;
    this.#dropFirst();
    entry.state = "called";
    entry.call();
    return true;
  }

  /** Advances time to `atMs`. No entry may be due before then. */
  moveTo(atMs: number): void {
    this.#nowMs = Math.max(this.#nowMs, atMs);
  }

  #dropCancelled(): void {
    while (this.#entries[0]?.state === "cancelled") {
      this.#cancelled -= 1;
      this.#dropFirst();
    }
  }

  /** Compacts the heap. Cancelled request timeouts would otherwise outnumber pending entries. */
  #dropManyCancelled(): void {
    if (this.#cancelled < LEAST_CANCELLED || 2 * this.#cancelled < this.#entries.length) return;
    const times = this.#times;
    const entries = this.#entries;
    this.#times = [];
    this.#entries = [];
    this.#cancelled = 0;
    for (let at = 0; at < entries.length; at += 1) {
      const atMs = times[at];
      const entry = entries[at];
      if (atMs !== undefined && entry?.state === "due") this.#up(this.#entries.length, atMs, entry);
    }
  }

  #dropFirst(): void {
    const atMs = this.#times.pop();
    const entry = this.#entries.pop();
    if (atMs !== undefined && entry !== undefined && this.#entries.length > 0) {
      this.#down(0, atMs, entry);
    }
  }

  /** Sifts an entry up from the free index. */
  #up(free: number, atMs: number, entry: Entry): void {
    let at = free;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!this.#isBefore(atMs, entry, parent)) break;
      this.#move(parent, at);
      at = parent;
    }
    this.#put(at, atMs, entry);
  }

  /** Sifts an entry down from the free index. */
  #down(free: number, atMs: number, entry: Entry): void {
    let at = free;
    for (let child = 2 * at + 1; child < this.#entries.length; child = 2 * at + 1) {
      const least = this.#isOrdered(child + 1, child) ? child + 1 : child;
      if (this.#isBefore(atMs, entry, least)) break;
      this.#move(least, at);
      at = least;
    }
    this.#put(at, atMs, entry);
  }

  /** True if the entry at `a` is there and due before the one at `b`. */
  #isOrdered(a: number, b: number): boolean {
    const atMs = this.#times[a];
    const entry = this.#entries[a];
    return atMs !== undefined && entry !== undefined && this.#isBefore(atMs, entry, b);
  }

  #isBefore(atMs: number, { order }: Entry, other: number): boolean {
    const otherMs = this.#times[other] ?? 0;
    return atMs === otherMs ? order < (this.#entries[other]?.order ?? 0) : atMs < otherMs;
  }

  #move(from: number, to: number): void {
    const atMs = this.#times[from];
    const entry = this.#entries[from];
    if (atMs !== undefined && entry !== undefined) this.#put(to, atMs, entry);
  }

  #put(at: number, atMs: number, entry: Entry): void {
    this.#times[at] = atMs;
    this.#entries[at] = entry;
  }
}
