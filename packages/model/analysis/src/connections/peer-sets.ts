import { LabelIndex } from "@ringwall/engine";
import type { SelectorSpec } from "@ringwall/policy";
import type { AddressClasses } from "./address-classes.ts";
import { type BitSet, EMPTY } from "./bit-set.ts";

/** Resolves selectors and prefixes to address sets, using the labels of one side of a change. */
export class PeerSets {
  readonly #classes: AddressClasses;
  readonly #index = new LabelIndex();
  /** Profiles by label set id. */
  readonly #profiles: ReadonlyMap<number, readonly number[]>;
  readonly #selected = new Map<number, BitSet>();
  readonly #expired: ReadonlyMap<number, readonly string[]>;
  readonly #withdrawn: ReadonlySet<number>;
  readonly #inPrefix = new Map<string, BitSet>();

  /**
   * `labels` holds the labels of each profile, by profile index. `expired` holds the last addresses
   * of expired workloads by profile; `classes` must know them as prefixes. The workloads of the
   * `withdrawn` profiles count as expired too.
   */
  constructor(
    classes: AddressClasses,
    labels: readonly Readonly<Record<string, string>>[],
    expired: ReadonlyMap<number, readonly string[]>,
    withdrawn: ReadonlySet<number>,
  ) {
    this.#withdrawn = withdrawn;
    this.#expired = expired;
    this.#classes = classes;
    this.#profiles = Map.groupBy(labels.keys(), (at) => this.#index.holdSet(labels[at] ?? {}));
  }

  /** Profiles of the workloads that a selector matches. */
  profiles(selector: SelectorSpec): readonly number[] {
    return this.#matching(this.#index.holdSelector(selector));
  }

  /** Addresses of the workloads that a selector matches. */
  selected(selector: SelectorSpec): BitSet {
    const id = this.#index.holdSelector(selector);
    const known = this.#selected.get(id);
    if (known !== undefined) return known;
    const set = this.#classes.assignedTo(
      this.#matching(id).filter((each) => !this.#withdrawn.has(each)),
    );
    this.#selected.set(id, set);
    return set;
  }

  /** Last addresses of the expired workloads that the selector of a deny or pass rule matches. */
  expired(selector: SelectorSpec): BitSet {
    if (this.#expired.size + this.#withdrawn.size === 0) return EMPTY;
    const profiles = this.profiles(selector);
    const withdrawn = this.#classes.assignedTo(
      profiles.filter((each) => this.#withdrawn.has(each)),
    );
    const routes = profiles.flatMap((profile) => this.#expired.get(profile) ?? []);
    return routes.reduce((set, route) => set | this.inPrefix(route), withdrawn);
  }

  /** Addresses in a prefix. */
  inPrefix(cidr: string): BitSet {
    const set = this.#inPrefix.get(cidr) ?? this.#classes.inPrefix(cidr);
    this.#inPrefix.set(cidr, set);
    return set;
  }

  #matching(selector: number): number[] {
    const sets = Array.from({ length: this.#index.setCount(selector) }, (_, at) =>
      this.#index.setAt(selector, at),
    );
    return sets.flatMap((set) => this.#profiles.get(set) ?? []);
  }
}
