import type { BodyObjects, ContentSet } from "../content/body-objects.ts";

/** The manifests and sets that a host holds for its guests. */
export class HeldObjects {
  /** For each manifest and set: the number of guests whose bodies refer to it. */
  readonly #counts = new Map<string, number>();
  /** For each rule and route split: how many guests have it, and the set that arrived last. */
  readonly #latest = new Map<string, { guests: number; set: ContentSet }>();

  /** Returns the number of guests for which the host holds an object. */
  count(digest: string): number {
    return this.#counts.get(digest) ?? 0;
  }

  /** Records that one guest went from one body to another. */
  replace(before: BodyObjects | undefined, after: BodyObjects | undefined): void {
    if (before === after) return;
    this.#add(after, 1);
    this.#add(before, -1);
    for (const [key, set] of after?.sets ?? []) {
      this.#latest.set(key, { guests: (this.#latest.get(key)?.guests ?? 0) + 1, set });
    }
    for (const key of before?.sets.keys() ?? []) {
      const entry = this.#latest.get(key);
      if (entry !== undefined) entry.guests -= 1;
      if (entry?.guests === 0) this.#latest.delete(key);
    }
  }

  /**
   * Returns a held set from which a rule's new set can be sent as a step: the one in the guest's
   * `own` body, or else the one that the same rule has for another guest.
   */
  baseFor(key: string, own: BodyObjects | undefined): ContentSet | undefined {
    const set = own?.sets.get(key) ?? this.#latest.get(key)?.set;
    return set !== undefined && this.count(set.digest) > 0 ? set : undefined;
  }

  /** Counts one more guest with this body, or one fewer if `change` is -1. */
  #add(body: BodyObjects | undefined, change: 1 | -1): void {
    for (const digest of body?.digests ?? []) {
      const count = this.count(digest) + change;
      if (count > 0) this.#counts.set(digest, count);
      else this.#counts.delete(digest);
    }
  }
}
