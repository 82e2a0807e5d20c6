const EMPTY_SET: ReadonlySet<never> = new Set();

/** A multimap from keys to sets. A key is deleted along with its last member. */
export class SetMultimap<Key, Member> {
  readonly #sets = new Map<Key, Set<Member>>();

  /** Number of keys that have members. */
  get size(): number {
    return this.#sets.size;
  }

  /** Returns a key's members. Valid until the next change. */
  of(key: Key): ReadonlySet<Member> {
    return this.#sets.get(key) ?? EMPTY_SET;
  }

  keys(): Iterable<Key> {
    return this.#sets.keys();
  }

  add(key: Key, member: Member): void {
    const members = this.#sets.get(key);
    if (members === undefined) {
      this.#sets.set(key, new Set([member]));
    } else {
      members.add(member);
    }
  }

  delete(key: Key, member: Member): void {
    const members = this.#sets.get(key);
    members?.delete(member);
    if (members?.size === 0) this.#sets.delete(key);
  }
}
