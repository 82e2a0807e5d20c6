import type { ContentSet } from "@ringwall/rendered";
import { addCount } from "../add-count.ts";
import type { BodyCache } from "../content/body-cache.ts";
import type { BodyObjects } from "../content/body-objects.ts";

/** A body, or the wide sets that go with one. */
export type ObjectGroup = Pick<BodyObjects, "digest" | "digests" | "sets">;

/**
 * The manifests and sets that a host holds for its guests. Only a body's first and last guest touch
 * its sets, so a change costs time in proportion to the distinct bodies.
 */
export class HostObjects {
  readonly #bodies: BodyCache;
  /** For each body: the number of guests that have it. */
  readonly #guests = new Map<string, number>();
  /** For each manifest and set: the number of the host's bodies that refer to it. */
  readonly #objects = new Map<string, number>();
  /** For each rule and route split: how many of the host's bodies have it, and the set that arrived last. */
  readonly #latest = new Map<string, { bodies: number; set: ContentSet }>();

  /** Each of the host's bodies is pinned in `bodies`. */
  constructor(bodies: BodyCache) {
    this.#bodies = bodies;
  }

  /** True if the host holds the manifest or set. */
  has(digest: string): boolean {
    return this.#objects.has(digest);
  }

  /** Records that one guest went from one body to another. */
  replace(before: ObjectGroup | undefined, after: ObjectGroup | undefined): void {
    if (before === after) return;
    if (after !== undefined && addCount(this.#guests, after.digest, 1) === 1) this.#add(after);
    if (before !== undefined && addCount(this.#guests, before.digest, -1) === 0) {
      this.#remove(before);
    }
  }

  /**
   * Returns a set on the host from which a rule's new set can be sent as a step: the one in the guest's
   * `own` body, or else the one that the same rule has for another guest.
   */
  baseFor(key: string, own: ObjectGroup | undefined): ContentSet | undefined {
    const set = own?.sets.get(key) ?? this.#latest.get(key)?.set;
    return set !== undefined && this.has(set.digest) ? set : undefined;
  }

  #add({ digest: body, digests, sets }: ObjectGroup): void {
    this.#bodies.pin(body);
    for (const digest of digests) addCount(this.#objects, digest, 1);
    for (const [key, set] of sets) {
      const entry = this.#latest.get(key) ?? { bodies: 0, set };
      entry.bodies += 1;
      entry.set = set;
      if (entry.bodies === 1) this.#latest.set(key, entry);
    }
  }

  #remove({ digest: body, digests, sets }: ObjectGroup): void {
    this.#bodies.unpin(body);
    for (const digest of digests) addCount(this.#objects, digest, -1);
    for (const key of sets.keys()) {
      const entry = this.#latest.get(key);
      if (entry !== undefined) entry.bodies -= 1;
      if (entry?.bodies === 0) this.#latest.delete(key);
    }
  }
}
