import { matches } from "@ringwall/labels";
import type { SelectorSpec } from "@ringwall/policy";
import { Column } from "../store/column.ts";
import { IntLists } from "../store/int-lists.ts";
import { Links } from "../store/links.ts";
import { RefCounts } from "../store/ref-counts.ts";
import { ScratchBuffer } from "../store/scratch-buffer.ts";
import { SequenceInterner } from "../store/sequence-interner.ts";
import { LabelPairs } from "./label-pairs.ts";
import { hasOperator, NO_KEY, OperatorSelectors } from "./operator-selectors.ts";
import { SelectorAnchors } from "./selector-anchors.ts";

/**
 * Interns label sets and selectors, and tracks which sets match which selectors. The relation is
 * always up to date. A new set is tested against the selectors anchored on its labels, and a new
 * selector against the sets that have a label of its rarest clause. A selector without a
 * `key=value` clause is anchored on a key instead.
 *
 * Sets and selectors are reference-counted and only freed by `sweep`, so releasing and reacquiring
 * one within a batch of changes costs nothing.
 */
export class LabelIndex {
  readonly #pairs = new LabelPairs();
  /** Each label set as a sorted sequence of key-value pair ids. */
  readonly #sets = new SequenceInterner();
  readonly #setHolders = new RefCounts();
  /** 1 for each id that is in use by a set. All of them are below `#setBound`. */
  readonly #isSet = new Column();
  #setBound = 0;
  /** Each selector as a sequence of clauses. A clause is a pair count followed by the pair ids. */
  readonly #selectors = new SequenceInterner();
  readonly #selectorHolders = new RefCounts();
  /** Inverted index: the label sets that contain each pair. */
  readonly #holders = new IntLists("in heads");
  /** For each set, its position in the `#holders` list of each of its pairs, in pair order. */
  readonly #places = new IntLists("in heads");
  /** From selectors to the sets that satisfy them. */
  readonly #matches = new Links();
  readonly #anchors = new SelectorAnchors({
    clauses: this.#selectors,
    holders: (pair) =>
      hasOperator(this.#pairs.key(pair)) ? Number.POSITIVE_INFINITY : this.#holders.length(pair),
  });
  readonly #operators = new OperatorSelectors();
  readonly #scratch = new ScratchBuffer();

  /** Interns a label set, takes a reference to it and returns its id. */
  holdSet(labels: Readonly<Record<string, string>>): number {
    this.#readPairs(labels);
    const set = this.#sets.intern(this.#scratch.items, this.#scratch.length);
    if (this.#sets.created) this.#addSet(set);
    this.#setHolders.retain(set);
    return set;
  }

  /** Takes one more reference to a set. */
  keepSet(set: number): void {
    this.#setHolders.retain(set);
  }

  releaseSet(set: number): void {
    this.#setHolders.release(set);
  }

  /** Labels of a set, keys in no particular order. */
  labels(set: number): Readonly<Record<string, string>> {
    const entries: [string, string][] = [];
    for (let index = 0; index < this.#sets.length(set); index++) {
      const pair = this.#sets.at(set, index);
      entries.push([this.#pairs.key(pair), this.#pairs.value(pair)]);
    }
    return Object.fromEntries(entries);
  }

  /** Interns a selector, takes a reference to it and returns its id. */
  holdSelector(spec: SelectorSpec): number {
    this.#readClauses(spec);
    const selector = this.#selectors.intern(this.#scratch.items, this.#scratch.length);
    if (this.#selectors.created) this.#addSelector(selector, spec);
    this.#selectorHolders.retain(selector);
    return selector;
  }

  releaseSelector(selector: number): void {
    this.#selectorHolders.release(selector);
  }

  /** Returns a text that differs between any two selectors, and does not depend on their ids. */
  describeSelector(selector: number): string {
    const items = (from: number, count: number) =>
      Array.from({ length: count }, (_, index) => this.#selectors.at(selector, from + index));
    const clauses: string[][][] = [];
    for (let at = 0; at < this.#selectors.length(selector);) {
      const pairs = items(at + 1, this.#selectors.at(selector, at));
      clauses.push(pairs.map((pair) => [this.#pairs.key(pair), this.#pairs.value(pair)]));
      at += 1 + pairs.length;
    }
    return JSON.stringify(clauses);
  }

  /** Number of selectors that a set satisfies. */
  selectorCount(set: number): number {
    return this.#matches.countOfRight(set);
  }

  /** One of the selectors that a set satisfies. */
  selectorAt(set: number, index: number): number {
    return this.#matches.leftAt(set, index);
  }

  /** Number of sets that satisfy a selector. */
  setCount(selector: number): number {
    return this.#matches.countOfLeft(selector);
  }

  /** One of the sets that satisfy a selector. */
  setAt(selector: number, index: number): number {
    return this.#matches.rightAt(selector, index);
  }

  /** True if a set satisfies a selector. A selector without a clause is satisfied by nothing. */
  matches(selector: number, set: number): boolean {
    const { items } = this.#selectors;
    const end = this.#selectors.start(selector) + this.#selectors.length(selector);
    let at = this.#selectors.start(selector);
    if (at === end) return false;
    const spec = this.#operators.spec(selector);
    if (spec !== undefined) return matches(spec, this.labels(set));
    while (at < end) {
      const length = items[at] ?? 0;
      if (!this.#hasOneOf(set, items, at + 1, length)) return false;
      at += 1 + length;
    }
    return true;
  }

  get setTotal(): number {
    return this.#sets.size;
  }

  get selectorTotal(): number {
    return this.#selectors.size;
  }

  /** Number of released sets and selectors that the next `sweep` will examine. */
  get unused(): number {
    return this.#setHolders.released + this.#selectorHolders.released;
  }

  /** Frees unreferenced sets and selectors. */
  sweep(): void {
    for (const selector of this.#selectorHolders.takeUnused()) this.#dropSelector(selector);
    for (const set of this.#setHolders.takeUnused()) this.#dropSet(set);
  }

  #addSet(set: number): void {
    this.#isSet.put(set, 1);
    this.#setBound = Math.max(this.#setBound, set + 1);
    const length = this.#sets.length(set);
    for (let index = 0; index < length; index++) {
      const pair = this.#sets.at(set, index);
      this.#places.push(set, this.#holders.push(pair, set));
      this.#anchors.rebalance(pair);
    }
    for (let index = 0; index < length; index++) {
      const pair = this.#sets.at(set, index);
      const hanging = this.#anchors.count(pair);
      for (let place = 0; place < hanging; place++) {
        this.#linkIfMatching(this.#anchors.at(pair, place), set);
      }
    }
    if (!this.#operators.hasKeys) return;
    for (const key of [NO_KEY, ...Object.keys(this.labels(set))]) {
      for (const selector of this.#operators.ofKey(key)) this.#linkIfMatching(selector, set);
    }
  }

  #linkIfMatching(selector: number, set: number): void {
    if (this.matches(selector, set)) this.#matches.link(selector, set);
  }

  #dropSet(set: number): void {
    this.#isSet.put(set, 0);
    this.#matches.dropRight(set);
    for (let index = 0; index < this.#sets.length(set); index++) {
      const pair = this.#sets.at(set, index);
      const place = this.#places.at(set, index);
      const moved = this.#holders.swapOut(pair, place);
      this.#places.put(moved, this.#indexOf(moved, pair), place);
      if (this.#holders.length(pair) === 0) {
        this.#holders.clear(pair);
        if (!this.#pairs.isReferenced(pair)) this.#pairs.free(pair);
      }
    }
    this.#places.clear(set);
    this.#sets.remove(set);
  }

  #addSelector(selector: number, spec: SelectorSpec): void {
    const { items } = this.#selectors;
    const end = this.#selectors.start(selector) + this.#selectors.length(selector);
    for (let at = this.#selectors.start(selector); at < end; at += 1 + (items[at] ?? 0)) {
      for (let index = 1; index <= (items[at] ?? 0); index++) {
        this.#pairs.hold(items[at + index] ?? 0);
      }
    }
    const key = this.#operators.add(selector, spec);
    for (let set = 0; key !== undefined && set < this.#setBound; set++) {
      if (this.#isSet.at(set) === 1 && this.#hasKey(set, key)) this.#linkIfMatching(selector, set);
    }
    this.#anchors.anchor(selector);
    const anchored = this.#anchors.clauseOf(selector);
    for (let index = 1; anchored >= 0 && index <= this.#selectors.at(selector, anchored); index++) {
      const pair = this.#selectors.at(selector, anchored + index);
      const holders = this.#holders.length(pair);
      for (let place = 0; place < holders; place++) {
        this.#linkIfMatching(selector, this.#holders.at(pair, place));
      }
    }
  }

  #dropSelector(selector: number): void {
    this.#matches.dropLeft(selector);
    this.#anchors.unanchor(selector);
    this.#operators.remove(selector);
    const { items } = this.#selectors;
    const end = this.#selectors.start(selector) + this.#selectors.length(selector);
    for (let at = this.#selectors.start(selector); at < end; at += 1 + (items[at] ?? 0)) {
      for (let index = 1; index <= (items[at] ?? 0); index++) {
        const pair = items[at + index] ?? 0;
        if (this.#pairs.release(pair) && this.#holders.length(pair) === 0) this.#pairs.free(pair);
      }
    }
    this.#selectors.remove(selector);
  }

  #hasOneOf(set: number, pairs: Int32Array, start: number, length: number): boolean {
    const { items } = this.#sets;
    const from = this.#sets.start(set);
    const to = from + this.#sets.length(set);
    for (let index = start; index < start + length; index++) {
      const wanted = pairs[index];
      for (let at = from; at < to; at++) {
        if (items[at] === wanted) return true;
      }
    }
    return false;
  }

  #hasKey(set: number, key: string): boolean {
    for (let index = this.#sets.length(set) - 1; index >= 0; index--) {
      if (this.#pairs.key(this.#sets.at(set, index)) === key) return true;
    }
    return key === NO_KEY;
  }

  #indexOf(set: number, pair: number): number {
    let index = 0;
    while (index < this.#sets.length(set) && this.#sets.at(set, index) !== pair) index += 1;
    return index;
  }

  /** Writes the sorted pair ids of `labels` to the scratch buffer. */
  #readPairs(labels: Readonly<Record<string, string>>): void {
    this.#scratch.clear();
    // Unlike `Object.keys`, `for...in` allocates no array, which matters at 100,000 workloads.
    for (const key in labels) this.#scratch.push(this.#pairs.intern(key, labels[key] ?? ""));
    this.#scratch.sort();
  }

  /**
   * Writes a selector's clauses to the scratch buffer, or nothing if it can never match. Clauses
   * keep their authored order. The same clauses in another order intern as a separate selector,
   * which costs more but gives the same result.
   */
  #readClauses(spec: SelectorSpec): void {
    this.#scratch.clear();
    for (const key in spec) {
      if (spec[key]?.length === 0) return;
    }
    for (const key in spec) {
      const values = spec[key] ?? [];
      if (values.length === 1) {
        this.#scratch.push(1);
        this.#scratch.push(this.#pairs.intern(key, values[0] ?? ""));
      } else {
        const pairs = new Set(values.map((value) => this.#pairs.intern(key, value)));
        this.#scratch.push(pairs.size);
        for (const pair of pairs) this.#scratch.push(pair);
      }
    }
  }
}
