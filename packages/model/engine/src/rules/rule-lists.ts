import type { LabelIndex } from "../labels/label-index.ts";
import { Column } from "../store/column.ts";
import { itemAt } from "../store/item-at.ts";
import { RefCounts } from "../store/ref-counts.ts";
import { ScratchBuffer } from "../store/scratch-buffer.ts";
import { SequenceInterner } from "../store/sequence-interner.ts";
import { type CompiledRule, joinRules, type Ruleset } from "./ruleset.ts";
import type { RulesetStore } from "./ruleset-store.ts";

/** An interned list of the rulesets whose scope matches a workload. */
export interface RuleList {
  readonly index: number;
  readonly rulesets: readonly Ruleset[];
  /** The rules of all these rulesets, sorted by id in byte order, without duplicate ids. */
  readonly rules: readonly CompiledRule[];
  /** The rules that count towards the limits: all except those of quarantines. */
  readonly counted: readonly CompiledRule[];
}

/** Finds the rule list of each label set. */
export class RuleLists {
  readonly #labels: LabelIndex;
  readonly #rulesetStore: RulesetStore;
  readonly #keys = new SequenceInterner();
  readonly #lists: (RuleList | undefined)[] = [];
  readonly #references = new RefCounts();
  /** Cached list index of each label set, plus 1. Zero if not cached. */
  readonly #ofSet = new Column();
  readonly #indexes = new ScratchBuffer();

  constructor(labels: LabelIndex, rulesetStore: RulesetStore) {
    this.#labels = labels;
    this.#rulesetStore = rulesetStore;
  }

  get size(): number {
    return this.#keys.size;
  }

  /** The list of a label set. With a workload's `own` rules, only the caller's reference keeps it. */
  of(set: number, own?: Ruleset): RuleList {
    if (own !== undefined) return this.#intern(set, own);
    const known = itemAt(this.#lists, this.#ofSet.at(set) - 1);
    if (known !== undefined) return known;
    const list = this.#intern(set);
    this.#ofSet.put(set, list.index + 1);
    this.#references.retain(list.index);
    return list;
  }

  /** Takes one more reference to a list. */
  keep(list: RuleList): void {
    this.#references.retain(list.index);
  }

  release(list: RuleList): void {
    this.#references.release(list.index);
  }

  /** Drops a label set's cached list. */
  invalidate(set: number): void {
    const list = itemAt(this.#lists, this.#ofSet.at(set) - 1);
    if (list === undefined) return;
    this.#ofSet.put(set, 0);
    this.release(list);
  }

  /** Frees unreferenced lists. */
  sweep(): void {
    for (const index of this.#references.takeUnused()) {
      this.#lists[index] = undefined;
      this.#keys.remove(index);
    }
  }

  #intern(set: number, own?: Ruleset): RuleList {
    const indexes = this.#indexes;
    indexes.clear();
    if (own !== undefined) indexes.push(own.index);
    for (let at = this.#labels.selectorCount(set) - 1; at >= 0; at--) {
      const selector = this.#labels.selectorAt(set, at);
      for (let index = this.#rulesetStore.countOfScope(selector) - 1; index >= 0; index--) {
        indexes.push(this.#rulesetStore.ofScopeAt(selector, index));
      }
    }
    indexes.sort();
    const index = this.#keys.intern(indexes.items, indexes.length);
    const known = this.#lists[index];
    if (!this.#keys.created && known !== undefined) return known;
    const rulesets = this.#rulesets(indexes);
    const rules = joinRules(rulesets);
    const counted = rules.every(isCounted) ? rules : rules.filter(isCounted);
    const list = { index, rulesets, rules, counted };
    this.#lists[index] = list;
    return list;
  }

  #rulesets({ items, length }: ScratchBuffer): readonly Ruleset[] {
    const first = this.#rulesetStore.ruleset(items[0] ?? 0);
    // Most lists have one ruleset, and an array literal allocates no spare capacity.
    if (length === 1 && first !== undefined) return [first];
    const rulesets: Ruleset[] = [];
    for (let at = 0; at < length; at++) {
      const ruleset = this.#rulesetStore.ruleset(items[at] ?? 0);
      if (ruleset !== undefined) rulesets.push(ruleset);
    }
    return rulesets;
  }
}

function isCounted({ isQuarantine }: CompiledRule): boolean {
  return !isQuarantine;
}
