import { compareBytes } from "@ringwall/byte-order";
import type { InventorySpec, ModeName } from "@ringwall/policy";
import { effectiveMode, overlaidLabels } from "@ringwall/policy";
import type { LabelIndex } from "../labels/label-index.ts";
import { SetMultimap } from "../store/set-multimap.ts";

/** The combined effect of inventory units on workloads with the same base labels. */
interface Overlay {
  /** Effective label set; undefined if it is the base set. */
  readonly set: number | undefined;
  readonly mode: ModeName | undefined;
  readonly outbounds: readonly string[];
  /** The selector units that match. */
  readonly units: readonly InventorySpec[];
}

const NO_OVERLAY: Overlay = { set: undefined, mode: undefined, outbounds: [], units: [] };

/** Indexes inventory units by the workloads they apply to, and tracks what an edit affects. */
export class Inventory {
  readonly #labels: LabelIndex;
  readonly #units = new Map<string, InventorySpec>();
  /** Units that name a workload id, by that id. Nearly always one per workload. */
  readonly #own = new SetMultimap<string, InventorySpec>();
  /** Selector units, by selector id. */
  readonly #selecting = new SetMultimap<number, InventorySpec>();
  /** Cached overlays by base label set. Cleared at every flush. */
  readonly #overlays = new Map<number, Overlay>();
  /** Workloads whose own unit changed since `takeTouched`. */
  #touchedWorkloads = new Set<string>();
  /** Label sets matched by a selector unit that changed since `takeTouched`. */
  #touchedSets = new Set<number>();

  constructor(labels: LabelIndex) {
    this.#labels = labels;
  }

  /** Returns the unit that names a workload's id. If several do, the lowest name wins. */
  ownOf(workload: string): InventorySpec | undefined {
    if (this.#own.size === 0) return undefined;
    const own = this.#own.of(workload);
    return own.size === 0 ? undefined : sortByName(own)[0];
  }

  /** Adds or replaces a unit. */
  put(spec: InventorySpec): void {
    this.remove(spec.name);
    this.#units.set(spec.name, spec);
    if (spec.workload === undefined) {
      const selector = this.#labels.holdSelector(spec.selector ?? {});
      this.#selecting.add(selector, spec);
      this.#touchSets(selector);
    } else {
      this.#own.add(spec.workload, spec);
      this.#touchedWorkloads.add(spec.workload);
    }
  }

  /** Removes a unit, if present. */
  remove(name: string): void {
    const spec = this.#units.get(name);
    if (spec === undefined) return;
    this.#units.delete(name);
    if (spec.workload === undefined) {
      const selector = this.#labels.holdSelector(spec.selector ?? {});
      this.#selecting.delete(selector, spec);
      this.#touchSets(selector);
      // Release both the unit's reference and the one just taken to look up the selector id.
      this.#labels.releaseSelector(selector);
      this.#labels.releaseSelector(selector);
    } else {
      this.#own.delete(spec.workload, spec);
      this.#touchedWorkloads.add(spec.workload);
    }
  }

  /** Returns the workloads and label sets that edits affected since the last call. */
  takeTouched(): { workloads: ReadonlySet<string>; sets: ReadonlySet<number> } {
    const touched = { workloads: this.#touchedWorkloads, sets: this.#touchedSets };
    this.#touchedWorkloads = new Set();
    this.#touchedSets = new Set();
    return touched;
  }

  /**
   * Returns the overlay for a base label set, which is a workload's source labels overlaid by its
   * own unit. The result holds no reference to its label set, so the caller must take one in the
   * same flush.
   */
  overlay(base: number, own: InventorySpec | undefined): Overlay {
    if (own !== undefined) return this.#read(base, own);
    if (this.#selecting.size === 0) return NO_OVERLAY;
    let overlay = this.#overlays.get(base);
    if (overlay === undefined) {
      overlay = this.#read(base, undefined);
      this.#overlays.set(base, overlay);
    }
    return overlay;
  }

  /** Clears the overlay cache, whose label sets may be about to be freed. */
  sweep(): void {
    this.#overlays.clear();
  }

  #read(base: number, own: InventorySpec | undefined): Overlay {
    const selecting: InventorySpec[] = [];
    for (let index = this.#labels.selectorCount(base) - 1; index >= 0; index--) {
      for (const unit of this.#selecting.of(this.#labels.selectorAt(base, index)))
        selecting.push(unit);
    }
    const units = sortByName(selecting);
    if (own === undefined && units.length === 0) return NO_OVERLAY;
    const before = this.#labels.labels(base);
    const after = overlaidLabels(before, own, units);
    const set = after === before ? undefined : this.#labels.holdSet(after);
    if (set !== undefined) this.#labels.releaseSet(set);
    const applicable = own === undefined ? units : [own, ...units];
    return {
      set,
      mode: effectiveMode({ enforced: false }, own, units).declaredMode,
      outbounds: applicable.flatMap(({ outbounds = [] }) => outbounds),
      units,
    };
  }

  #touchSets(selector: number): void {
    this.#overlays.clear();
    for (let index = this.#labels.setCount(selector) - 1; index >= 0; index--) {
      this.#touchedSets.add(this.#labels.setAt(selector, index));
    }
  }
}

/** Units in byte order of their names. */
function sortByName(units: Iterable<InventorySpec>): InventorySpec[] {
  return [...units].sort((a, b) => compareBytes(a.name, b.name));
}
