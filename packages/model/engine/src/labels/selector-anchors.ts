import { Column } from "../store/column.ts";
import { IntLists } from "../store/int-lists.ts";
import type { SequenceInterner } from "../store/sequence-interner.ts";

/** The index data needed to choose anchors. */
interface AnchorDeps {
  /** Each selector as a sequence of clauses. A clause is a pair count followed by the pair ids. */
  readonly clauses: SequenceInterner;
  /** Number of label sets that have a pair. Infinite for a pair that cannot be an anchor. */
  readonly holders: (pair: number) => number;
}

/** Pairs with fewer anchored selectors than this are not rebalanced. */
const SHORT_LIST = 16;

/**
 * Indexes ("anchors") each selector under the label pairs of its rarest clause, so that a new label
 * set is tested against few selectors. A rare pair can become common, so its selectors are
 * re-anchored whenever its number of sets doubles. Each selector thus moves O(log n) times.
 */
export class SelectorAnchors {
  readonly #base: AnchorDeps;
  /** The selectors anchored on each pair. */
  readonly #anchored = new IntLists("in heads");
  /** Offset of each selector's anchor clause, plus 1. Zero if it has none. */
  readonly #clause = new Column();
  /** Number of sets at which each pair's selectors are next rebalanced. */
  readonly #rebalanceAt = new Column();

  constructor(base: AnchorDeps) {
    this.#base = base;
  }

  count(pair: number): number {
    return this.#anchored.length(pair);
  }

  at(pair: number, index: number): number {
    return this.#anchored.at(pair, index);
  }

  /** Returns the offset of a selector's anchor clause, or -1 if it has none. */
  clauseOf(selector: number): number {
    return this.#clause.at(selector) - 1;
  }

  /** Anchors a selector on its rarest clause. */
  anchor(selector: number): void {
    const clause = this.#rarest(selector);
    this.#clause.put(selector, clause + 1);
    const { clauses } = this.#base;
    for (let index = 1; clause >= 0 && index <= clauses.at(selector, clause); index++) {
      this.#anchored.push(clauses.at(selector, clause + index), selector);
    }
  }

  /** Removes a selector's anchors. */
  unanchor(selector: number): void {
    const { clauses } = this.#base;
    const clause = this.clauseOf(selector);
    for (let index = 1; clause >= 0 && index <= clauses.at(selector, clause); index++) {
      const pair = clauses.at(selector, clause + index);
      this.#anchored.remove(pair, selector);
      if (this.#anchored.length(pair) === 0) this.#rebalanceAt.put(pair, 0);
    }
    this.#clause.put(selector, 0);
  }

  /** Rebalances a pair's selectors if due. Call it whenever the pair gains a label set. */
  rebalance(pair: number): void {
    const length = this.#anchored.length(pair);
    if (length < SHORT_LIST) return;
    const holders = this.#base.holders(pair);
    if (holders < this.#rebalanceAt.at(pair)) return;
    this.#rebalanceAt.put(pair, Math.max(SHORT_LIST, holders * 2));
    for (const selector of this.#anchored.toArray(pair)) {
      if (this.#rarest(selector) + 1 !== this.#clause.at(selector)) {
        this.unanchor(selector);
        this.anchor(selector);
      }
    }
  }

  /** Returns the offset of the clause with the fewest sets, or -1 if none can be an anchor. */
  #rarest(selector: number): number {
    const { clauses, holders } = this.#base;
    const length = clauses.length(selector);
    let rarest = -1;
    let fewest = Number.POSITIVE_INFINITY;
    for (let at = 0; at < length; at += 1 + clauses.at(selector, at)) {
      let sets = 0;
      for (let index = 1; index <= clauses.at(selector, at); index++) {
        sets += holders(clauses.at(selector, at + index));
      }
      if (sets < fewest) {
        rarest = at;
        fewest = sets;
      }
    }
    return rarest;
  }
}
