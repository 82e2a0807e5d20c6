import { sortStringIds } from "../store/sort-strings.ts";
import type { StringInterner } from "../store/string-interner.ts";
import type { FlushPhase, StringSets } from "../store/string-sets.ts";

/**
 * The addresses that each peer source lacks only because their workloads' leases have lapsed. Few sources have
 * any, and the others cost nothing here.
 */
export class ExpiredPeers {
  readonly sets: StringSets;
  readonly #texts: StringInterner;
  /** For each source that has changed in this flush, whether it had any addresses before. */
  readonly #before = new Map<number, boolean>();

  constructor(sets: StringSets, texts: StringInterner) {
    this.sets = sets;
    this.#texts = texts;
  }

  /** The sources whose addresses have changed in this flush. */
  get changed(): Iterable<number> {
    return this.#before.keys();
  }

  hasAny(source: number, moment: FlushPhase): boolean {
    const before = moment === "before" ? this.#before.get(source) : undefined;
    return before ?? this.sets.size(source) > 0;
  }

  /** Replaces a source's addresses. `texts` may be in any order. */
  *fill(source: number, texts: ReadonlySet<number>): Generator<void, void> {
    const hadAny = this.hasAny(source, "now");
    if (!hadAny && texts.size === 0) return;
    const sorted = yield* sortStringIds(Int32Array.from(texts), this.#texts);
    if (this.sets.fill(source, sorted)) this.#before.set(source, hadAny);
  }

  /** Removes those of `texts` that a source has, and adds the others. */
  toggle(source: number, texts: number[]): void {
    if (texts.length === 0) return;
    this.#before.set(source, this.hasAny(source, "now"));
    this.sets.toggle(source, texts);
  }

  discardPrevious(): void {
    this.sets.discardPrevious();
    this.#before.clear();
  }
}
