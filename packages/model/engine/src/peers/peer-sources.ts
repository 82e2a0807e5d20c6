import type { PeerSpec } from "@ringwall/policy";
import type { LabelIndex } from "../labels/label-index.ts";
import { Links } from "../store/links.ts";
import { RefCounts } from "../store/ref-counts.ts";
import { ScratchBuffer } from "../store/scratch-buffer.ts";
import { SequenceInterner } from "../store/sequence-interner.ts";
import type { StringInterner } from "../store/string-interner.ts";

/** Term kinds. A term encodes a selector id or string id as `id * KINDS + kind`. */
const SELECTOR = 0;
const GROUP = 1;
const PREFIX = 2;
const KINDS = 3;

/**
 * What a source's selectors match besides the live addresses that other hosts see.
 * - `routable`: for an outbound allow rule, the local addresses of guests that other hosts may route to, and
 *   on a site its host's bridge addresses.
 * - `expired`: for an inbound deny or pass rule, those local addresses, and the addresses of expired workloads.
 * - `all`: for an outbound deny or pass rule, all of these.
 */
export type Reach = "plain" | "routable" | "expired" | "all";

/** These negative terms precede the others in a source that is not plain. None is a multiple of `KINDS`. */
const REACH_TERMS = { all: -4, routable: -2, expired: -1 } as const;

type Kind = typeof SELECTOR | typeof GROUP | typeof PREFIX;

const NOTHING: ReadonlySet<number> = new Set();

/**
 * Interns peer sources. A source is a rule's list of peers, as a set of terms: selectors, address
 * groups and prefixes. Rules with equal peers share one source, whose id is also the id of its peer
 * set.
 */
export class PeerSources {
  readonly #labels: LabelIndex;
  readonly #texts: StringInterner;
  /** The sorted terms of each source. */
  readonly #terms = new SequenceInterner();
  /** Scratch buffer for the terms of the source being interned. */
  readonly #held = new ScratchBuffer();
  readonly #references = new RefCounts();
  #created: number[] = [];
  /** Reverse index from selector and group terms to the sources that contain them. */
  readonly #byTerm = new Links();
  /** Prefixes of each defined address group, keyed by the string id of its name. */
  readonly #groups = new Map<number, ReadonlySet<number>>();

  constructor(labels: LabelIndex, texts: StringInterner) {
    this.#labels = labels;
    this.#texts = texts;
  }

  get size(): number {
    return this.#terms.size;
  }

  /** Interns a list of peers, takes a reference to the source and returns its id. */
  hold(peers: readonly PeerSpec[], reach: Reach): number {
    const terms = this.#held;
    terms.clear();
    if (reach !== "plain" && peers.some((peer) => peer.workloads !== undefined))
      terms.push(REACH_TERMS[reach]);
    for (const { workloads, addressGroup, cidr } of peers) {
      if (workloads !== undefined) this.#add(SELECTOR, this.#labels.holdSelector(workloads));
      if (addressGroup !== undefined) this.#add(GROUP, this.#texts.hold(addressGroup));
      if (cidr !== undefined) this.#add(PREFIX, this.#texts.holdCidr(cidr));
    }
    const length = this.#sortHeld();
    const source = this.#terms.intern(terms.items, length);
    const isNew = this.#terms.created;
    if (isNew) this.#created.push(source);
    for (let at = 0; at < length; at++) {
      const term = terms.items[at] ?? 0;
      if (!isNew) this.#releaseTerm(term);
      else if (term >= 0 && term % KINDS !== PREFIX) this.#byTerm.link(term, source);
    }
    this.#references.retain(source);
    return source;
  }

  /** Takes one more reference to a source. */
  keep(source: number): void {
    this.#references.retain(source);
  }

  release(source: number): void {
    this.#references.release(source);
  }

  /** Returns the sources created since the last call. */
  takeCreated(): readonly number[] {
    const created = this.#created;
    this.#created = [];
    return created;
  }

  /** Frees unreferenced sources and returns their ids. */
  sweep(): readonly number[] {
    const gone = this.#references.takeUnused();
    for (const source of gone) {
      for (let at = this.#terms.length(source) - 1; at >= 0; at--) {
        this.#releaseTerm(this.#terms.at(source, at));
      }
      this.#byTerm.dropRight(source);
      this.#terms.remove(source);
    }
    return gone;
  }

  /**
   * Sets an address group's prefixes. An empty list deletes the group. Calls `touch` for each
   * prefix that may have joined or left a source.
   */
  defineGroup(
    name: string,
    cidrs: readonly string[],
    touch: (source: number, text: number) => void,
  ): void {
    const group = this.#texts.hold(name);
    const before = this.#groups.get(group) ?? NOTHING;
    const after = new Set(this.#texts.holdCidrs(cidrs));
    const changed = [...before, ...after].filter((text) => before.has(text) !== after.has(text));
    const term = group * KINDS + GROUP;
    for (let at = this.#byTerm.countOfLeft(term) - 1; at >= 0; at--) {
      for (const text of changed) touch(this.#byTerm.rightAt(term, at), text);
    }
    for (const text of before) this.#texts.release(text);
    this.#groups.set(group, after);
    // Keep exactly one reference to the name while the group is defined.
    if (before.size > 0) this.#texts.release(group);
    if (after.size === 0) {
      this.#groups.delete(group);
      this.#texts.release(group);
    }
  }

  /** Number of sources that a selector feeds. */
  countOfSelector(selector: number): number {
    return this.#byTerm.countOfLeft(selector * KINDS + SELECTOR);
  }

  ofSelectorAt(selector: number, index: number): number {
    return this.#byTerm.rightAt(selector * KINDS + SELECTOR, index);
  }

  /** True if a source's selectors also select expired workloads. */
  includesExpired(source: number): boolean {
    return this.includesRoutable(source) && this.#terms.at(source, 0) !== REACH_TERMS.routable;
  }

  /** True if a source's selectors also match the bridge addresses of a site's own host. */
  includesGateways(source: number): boolean {
    return this.includesRoutable(source) && this.#terms.at(source, 0) !== REACH_TERMS.expired;
  }

  /** True if a source's selectors also match the local addresses that other hosts may route to. */
  includesRoutable(source: number): boolean {
    return this.#terms.length(source) > 0 && this.#terms.at(source, 0) < 0;
  }

  /** True if a source can change without a commit. */
  hasSelector(source: number): boolean {
    return this.#termsOf(source).some((term) => term % KINDS === SELECTOR);
  }

  /** Returns a text that differs between any two sources, and does not depend on their ids. */
  describe(source: number): string {
    const terms = this.#termsOf(source).map((term) => {
      if (term < 0) return `${term}`;
      const [kind, id] = [term % KINDS, Math.floor(term / KINDS)];
      return `${kind} ${kind === SELECTOR ? this.#labels.describeSelector(id) : this.#texts.text(id)}`;
    });
    return JSON.stringify(terms.sort());
  }

  /** Number of terms of a source. */
  termCount(source: number): number {
    return this.#terms.length(source);
  }

  /** Returns a term's selector id, or -1 if the term is not a selector. */
  selectorAt(source: number, index: number): number {
    const term = this.#terms.at(source, index);
    return term % KINDS === SELECTOR ? term / KINDS : -1;
  }

  /** Returns the string ids of a term's prefixes: the prefix itself, or those of its group. */
  prefixesAt(source: number, index: number): ReadonlySet<number> {
    const term = this.#terms.at(source, index);
    if (term < 0) return NOTHING;
    const text = Math.floor(term / KINDS);
    if (term % KINDS === PREFIX) return new Set([text]);
    return this.#groups.get(text) ?? NOTHING;
  }

  #termsOf(source: number): number[] {
    return Array.from({ length: this.termCount(source) }, (_, at) => this.#terms.at(source, at));
  }

  /** Adds a term for an id that the caller holds. */
  #add(kind: Kind, id: number): void {
    this.#held.push(id * KINDS + kind);
  }

  /** Sorts the held terms, releases duplicates, and returns how many distinct terms come first. */
  #sortHeld(): number {
    this.#held.sort();
    const { items, length } = this.#held;
    let kept = 0;
    for (let at = 0; at < length; at++) {
      const term = items[at] ?? 0;
      if (kept > 0 && items[kept - 1] === term) this.#releaseTerm(term);
      else items[kept++] = term;
    }
    return kept;
  }

  #releaseTerm(term: number): void {
    if (term < 0) return;
    const kind = term % KINDS;
    const id = (term - kind) / KINDS;
    if (kind === SELECTOR) this.#labels.releaseSelector(id);
    else this.#texts.release(id);
  }
}
