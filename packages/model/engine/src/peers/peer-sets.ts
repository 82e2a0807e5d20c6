import type { WireWriter } from "@ringwall/rendered";
import type { LabelIndex } from "../labels/label-index.ts";
import { Column } from "../store/column.ts";
import { IntLists } from "../store/int-lists.ts";
import { ScratchBuffer } from "../store/scratch-buffer.ts";
import { ScratchIdSet } from "../store/scratch-id-set.ts";
import { insertionSort, RUN_LENGTH, sortStringIds } from "../store/sort-strings.ts";
import type { StringInterner } from "../store/string-interner.ts";
import { StringSets } from "../store/string-sets.ts";
import { YieldBudget } from "../store/yield-budget.ts";
import type { Fleet } from "../workloads/fleet.ts";
import type { Roles } from "../workloads/roles.ts";
import type { Sites } from "../workloads/sites.ts";
import { ExpiredPeers } from "./expired-peers.ts";
import type { PeerSources } from "./peer-sources.ts";

/** Domain-separation byte that precedes a PeerSet when it is hashed. */
export const PEER_SET_TYPE = 1;
/**
 * A set is rebuilt when its touched addresses exceed both this number and a quarter of its size.
 */
const FEW_TOUCHED = 64;
const PER_STEP = 8_192;

interface PeerSetsDeps {
  readonly fleet: Fleet;
  readonly labels: LabelIndex;
  readonly roles: Roles;
  readonly sites: Sites;
  readonly sources: PeerSources;
  readonly texts: StringInterner;
  readonly writer: WireWriter;
}

/**
 * Maintains the resolved peer set of each peer source. A change only marks the addresses ("texts")
 * that may have joined or left a set. Each is checked once at the end of the flush, so intermediate
 * changes cancel out.
 */
export class PeerSets {
  readonly sets: StringSets;
  readonly expired: ExpiredPeers;
  readonly #deps: PeerSetsDeps;
  /** 1 if a source's set must be rebuilt from scratch. */
  readonly #isStale = new Column();
  /** Addresses to recheck, per source. */
  readonly #touched = new IntLists("in heads");
  #dirty: number[] = [];
  readonly #seen = new ScratchIdSet();
  /** Addresses found so far for the source being rebuilt. */
  readonly #found = new ScratchBuffer();
  readonly #foundExpired = new Set<number>();

  constructor(deps: PeerSetsDeps) {
    this.#deps = deps;
    const options = { type: PEER_SET_TYPE, texts: deps.texts, writer: deps.writer };
    this.sets = new StringSets(options);
    this.expired = new ExpiredPeers(new StringSets(options), deps.texts);
  }

  /** Frees unreferenced sources and their sets. */
  sweep(): void {
    for (const source of this.#deps.sources.sweep()) {
      this.sets.drop(source);
      if (this.expired.hasAny(source, "now")) this.expired.sets.drop(source);
      this.#touched.clear(source);
    }
  }

  /** Marks an address that may have joined or left a source's set. */
  touch(source: number, text: number): void {
    if (this.#isStale.at(source) === 1) return;
    const count = this.#touched.push(source, text) + 1;
    if (count === 1) {
      this.#dirty.push(source);
    } else if (count > FEW_TOUCHED && count * 4 > this.sets.size(source)) {
      this.#isStale.put(source, 1);
      this.#touched.clear(source);
    }
  }

  /** Marks addresses that the workloads of a label set may have gained or lost. Ignores set -1. */
  moved(set: number, texts: readonly number[]): void {
    if (set < 0 || texts.length === 0) return;
    const { labels, sources } = this.#deps;
    for (let at = labels.selectorCount(set) - 1; at >= 0; at--) {
      const selector = labels.selectorAt(set, at);
      for (let index = sources.countOfSelector(selector) - 1; index >= 0; index--) {
        const source = sources.ofSelectorAt(selector, index);
        for (const text of texts) this.touch(source, text);
      }
    }
  }

  /** Brings all peer sets up to date. Returns the existing sources whose set changed. */
  *update(): Generator<void, readonly number[]> {
    const changed: number[] = [];
    const dirty = this.#dirty;
    this.#dirty = [];
    const pause = new YieldBudget(PER_STEP);
    for (const source of this.#deps.sources.takeCreated()) {
      yield* this.#rebuild(source);
      if (pause.isDue(1 + this.sets.size(source))) yield;
    }
    for (const source of dirty) {
      const isStale = this.#isStale.at(source) === 1;
      const isOther = isStale ? yield* this.#rebuild(source) : this.#recheck(source);
      if (isOther) changed.push(source);
      if (pause.isDue(1 + (isStale ? this.sets.size(source) : 0))) yield;
    }
    return changed;
  }

  /** True if a source includes `text` on a site, where that address belongs to `holders` alone. */
  includes(source: number, text: number, holders: ReadonlySet<number>): boolean {
    const { sources } = this.#deps;
    const withExpired = sources.includesExpired(source);
    for (let at = sources.termCount(source) - 1; at >= 0; at--) {
      const selector = sources.selectorAt(source, at);
      if (selector < 0 && sources.prefixesAt(source, at).has(text)) return true;
      for (const workload of selector < 0 ? [] : holders) {
        if (this.#selects(selector, workload, withExpired)) return true;
      }
    }
    return false;
  }

  /** Rebuilds a source's set from scratch. Returns true if it changed. */
  *#rebuild(source: number): Generator<void, boolean> {
    this.#isStale.put(source, 0);
    const { texts } = this.#deps;
    const { items, length } = this.#collect(source);
    if (this.#foundExpired.size > 0 || this.expired.hasAny(source, "now"))
      yield* this.expired.fill(source, this.#foundExpired);
    if (length > RUN_LENGTH) {
      return this.sets.fill(source, yield* sortStringIds(items.slice(0, length), texts));
    }
    insertionSort(items, 0, length, texts);
    return this.sets.fill(source, items, length);
  }

  /** Rechecks a source's touched addresses. Returns true if its set changed. */
  #recheck(source: number): boolean {
    const moved: number[] = [];
    const movedExpired: number[] = [];
    this.#seen.clear();
    for (let index = this.#touched.length(source) - 1; index >= 0; index--) {
      const text = this.#touched.at(source, index);
      if (!this.#seen.add(text)) continue;
      if (this.sets.has(source, text) !== this.#contains(source, text)) moved.push(text);
      if (this.expired.sets.has(source, text) !== this.#lacksByExpiry(source, text))
        movedExpired.push(text);
    }
    this.#touched.truncate(source);
    this.expired.toggle(source, movedExpired);
    if (moved.length === 0) return false;
    this.sets.toggle(source, moved);
    return true;
  }

  /** True if a source includes `text`, as an authored prefix or a selected workload's address. */
  #contains(source: number, text: number): boolean {
    const { fleet, sites, sources } = this.#deps;
    const withExpired = sources.includesExpired(source);
    const withRoutable = sources.includesRoutable(source);
    for (let at = sources.termCount(source) - 1; at >= 0; at--) {
      const selector = sources.selectorAt(source, at);
      if (selector < 0 && sources.prefixesAt(source, at).has(text)) return true;
      for (let holder = fleet.holderCount(text) - 1; selector >= 0 && holder >= 0; holder--) {
        const workload = fleet.holderAt(text, holder);
        if (sites.hides(workload, text, withRoutable)) continue;
        if (this.#selects(selector, workload, withExpired)) return true;
      }
    }
    return false;
  }

  /** True if `text` is the address of a lapsed workload that a source would otherwise select. */
  #lacksByExpiry(source: number, text: number): boolean {
    const { fleet, sites, sources } = this.#deps;
    if (sources.includesExpired(source)) return false;
    for (let holder = fleet.holderCount(text) - 1; holder >= 0; holder--) {
      const workload = fleet.holderAt(text, holder);
      if (!fleet.isLapsed(workload) || sites.hides(workload, text, false)) continue;
      for (let at = sources.termCount(source) - 1; at >= 0; at--) {
        const selector = sources.selectorAt(source, at);
        if (selector >= 0 && this.#selects(selector, workload, true)) return true;
      }
    }
    return false;
  }

  #selects(selector: number, workload: number, withExpired: boolean): boolean {
    const { fleet, labels, roles } = this.#deps;
    if (!withExpired && fleet.isExpired(workload)) return false;
    const set = roles.sets.of(workload);
    return set >= 0 && labels.matches(selector, set);
  }

  /** Returns all addresses and prefixes of a source, unsorted. Fills `#foundExpired` too. */
  #collect(source: number): ScratchBuffer {
    const { fleet, labels, roles, sites, sources } = this.#deps;
    this.#seen.clear();
    this.#found.clear();
    if (this.#foundExpired.size > 0) this.#foundExpired.clear();
    const withRoutable = sources.includesRoutable(source);
    const withExpired = sources.includesExpired(source);
    for (let term = sources.termCount(source) - 1; term >= 0; term--) {
      const selector = sources.selectorAt(source, term);
      if (selector < 0) {
        for (const text of sources.prefixesAt(source, term)) this.#addFound(text);
        continue;
      }
      for (let at = labels.setCount(selector) - 1; at >= 0; at--) {
        const set = labels.setAt(selector, at);
        for (let member = roles.sets.count(set) - 1; member >= 0; member--) {
          const workload = roles.sets.at(set, member);
          const isLeftOut = !withExpired && fleet.isExpired(workload);
          if (isLeftOut && !fleet.isLapsed(workload)) continue;
          for (let address = fleet.addressCount(workload) - 1; address >= 0; address--) {
            const text = fleet.addressAt(workload, address);
            if (sites.hides(workload, text, withRoutable && !isLeftOut)) continue;
            if (isLeftOut) this.#foundExpired.add(text);
            else this.#addFound(text);
          }
        }
      }
    }
    return this.#found;
  }

  #addFound(text: number): void {
    if (this.#seen.add(text)) this.#found.push(text);
  }
}
