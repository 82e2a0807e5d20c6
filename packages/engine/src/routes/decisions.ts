import { effectiveSplits, routeName, type Selection } from "@ringwall/routes";
import { Interner } from "../store/interner.ts";
import { Links } from "../store/links.ts";
import { SetMultimap } from "../store/set-multimap.ts";
import type { Bucket, EndpointBuckets } from "./buckets.ts";
import type { VirtualNames } from "./virtual-names.ts";

/** The virtual addresses rendered into a body. Empty for a family that has no endpoints. */
interface RenderedAddresses {
  readonly v4: string;
  readonly v6: string;
}

/** One weighted part of a decision. */
interface DecidedSplit {
  readonly key: string;
  readonly weight: number;
  readonly bucket: Bucket;
}

/** The route selected for one outbound service. Shared by all callers with the same selection. */
export interface Decision {
  readonly index: number;
  readonly outbound: string;
  /** `<namespace>/<name>` of the route; empty for the implicit one. */
  readonly provenance: string;
  /** In byte order of their keys. */
  readonly splits: readonly DecidedSplit[];
  virtualAddresses: RenderedAddresses;
  /** The value of `virtualAddresses` before the current flush. */
  previousVirtualAddresses: RenderedAddresses;
  /** Cached encoding of the route as a BodyManifest field. Cleared when the route changes. */
  encoded: Uint8Array | undefined;
}

/** An interned list of a caller's decisions, in byte order of their outbounds. */
export interface RouteList {
  readonly index: number;
  readonly decisions: readonly Decision[];
}

const NO_ADDRESSES: RenderedAddresses = { v4: "", v6: "" };

interface RouteDecisionsDeps {
  readonly buckets: EndpointBuckets;
  readonly names: VirtualNames;
}

/** Interns decisions and route lists, and propagates bucket and virtual address changes to them. */
export class RouteDecisions {
  readonly #deps: RouteDecisionsDeps;
  readonly #decisions = new Interner<Decision>();
  readonly #byOutbound = new SetMultimap<string, Decision>();
  /** Reverse index from endpoint sets to the decisions that use them. */
  readonly #byBucket = new Links();
  #dirty = new Set<Decision>();
  #readdressed = new Set<Decision>();
  readonly #lists = new Interner<RouteList>();
  /** Reverse index from decisions to the lists that contain them. */
  readonly #byDecision = new Links();

  constructor(deps: RouteDecisionsDeps) {
    this.#deps = deps;
  }

  /** Takes a reference to the decision for an outbound. */
  hold(outbound: string, { route, split }: Selection): Decision {
    const provenance = route === undefined ? "" : routeName(route);
    const key = `${outbound} ${provenance} ${JSON.stringify(split)}`;
    return this.#decisions.hold(key, (index) => {
      const decision: Decision = {
        index,
        outbound,
        provenance,
        splits: effectiveSplits(split).map(({ tags, key: text, weight }) => ({
          key: text,
          weight,
          bucket: this.#deps.buckets.hold(tags),
        })),
        virtualAddresses: NO_ADDRESSES,
        previousVirtualAddresses: NO_ADDRESSES,
        encoded: undefined,
      };
      this.#byOutbound.add(outbound, decision);
      for (const { bucket } of decision.splits) this.#byBucket.link(bucket.set, index);
      this.#dirty.add(decision);
      return decision;
    });
  }

  /** Takes a reference to the list of these decisions, consuming one reference to each decision. */
  holdList(decisions: readonly Decision[]): RouteList {
    const key = decisions.map((decision) => decision.index).join();
    const list = this.#lists.hold(key, (index) => {
      for (const decision of decisions) {
        this.#decisions.keep(decision.index);
        this.#byDecision.link(decision.index, index);
      }
      return { index, decisions };
    });
    for (const decision of decisions) this.#decisions.release(decision.index);
    return list;
  }

  /** Takes one more reference to a list. */
  keepList(list: RouteList): void {
    this.#lists.keep(list.index);
  }

  releaseList(list: RouteList): void {
    this.#lists.release(list.index);
  }

  /** Applies bucket and virtual address changes. Returns the lists that may need re-rendering. */
  update(): ReadonlySet<number> {
    const changed = new Set<Decision>();
    for (const { set } of this.#deps.buckets.update()) {
      for (let index = this.#byBucket.countOfLeft(set) - 1; index >= 0; index--) {
        const decision = this.#decisions.get(this.#byBucket.rightAt(set, index));
        if (decision !== undefined) {
          this.#dirty.add(decision);
          changed.add(decision);
        }
      }
    }
    for (const name of this.#deps.names.update()) {
      for (const decision of this.#byOutbound.of(name)) this.#dirty.add(decision);
    }
    for (const decision of this.#dirty) {
      if (this.#updateAddresses(decision)) changed.add(decision);
    }
    this.#dirty = new Set();
    const lists = new Set<number>();
    for (const decision of changed) {
      const { index } = decision;
      decision.encoded = undefined;
      for (let at = this.#byDecision.countOfLeft(index) - 1; at >= 0; at--) {
        lists.add(this.#byDecision.rightAt(index, at));
      }
    }
    return lists;
  }

  /**
   * Frees unreferenced lists and decisions, and discards their state from before the last flush.
   */
  sweep(): void {
    for (const decision of this.#readdressed)
      decision.previousVirtualAddresses = decision.virtualAddresses;
    this.#readdressed = new Set();
    for (const { index, decisions } of this.#lists.sweep()) {
      this.#byDecision.dropRight(index);
      for (const decision of decisions) this.#decisions.release(decision.index);
    }
    for (const decision of this.#decisions.sweep()) {
      this.#byOutbound.delete(decision.outbound, decision);
      this.#byBucket.dropRight(decision.index);
      for (const { bucket } of decision.splits) this.#deps.buckets.release(bucket);
    }
  }

  #updateAddresses(decision: Decision): boolean {
    const { v4, v6 } = this.#deps.names.of(decision.outbound) ?? NO_ADDRESSES;
    const virtualAddresses = {
      v4: decision.splits.some(({ bucket }) => bucket.v4 > 0) ? v4 : "",
      v6: decision.splits.some(({ bucket }) => bucket.v6 > 0) ? v6 : "",
    };
    if (
      virtualAddresses.v4 === decision.virtualAddresses.v4 &&
      virtualAddresses.v6 === decision.virtualAddresses.v6
    )
      return false;
    decision.virtualAddresses = virtualAddresses;
    this.#readdressed.add(decision);
    return true;
  }
}
