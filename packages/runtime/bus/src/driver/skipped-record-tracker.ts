/**
 * Decides whether a reader may pass a gap in a stream from which nothing is ever deleted. A server
 * silently skips a record whose checksum is wrong, so another replica may still have it. Once a
 * majority has skipped it, the record is lost, and the version-keepers decide what follows.
 */
export class SkippedRecordTracker {
  /** The first missing sequence. */
  #sequence = 0;
  /** For each server that has skipped it, the next sequence that the server has. */
  readonly #resumesAt = new Map<string, number>();

  /** Notes that a server delivered `delivered` instead of `expected`. Returns true if that is new. */
  add(server: string, expected: number, delivered: number): boolean {
    if (expected !== this.#sequence) this.#resumesAt.clear();
    this.#sequence = expected;
    const isNew = !this.#resumesAt.has(server);
    this.#resumesAt.set(server, delivered);
    return isNew;
  }

  /** True if most of the replicas have nothing from `expected` until `delivered`. */
  isLost(expected: number, delivered: number, replicas: number): boolean {
    const lacking = [...this.#resumesAt.values()].filter((next) => next >= delivered);
    return expected === this.#sequence && 2 * lacking.length > replicas;
  }
}
