import { type ClusterServiceSpec, clusterTakeover } from "@ringwall/policy";
import {
  type ClusterTakeover,
  type LevelledSplit,
  levelledSplits,
  routeName,
  type Selection,
  serviceOf,
  type Tags,
} from "@ringwall/routes";
import { deepEqual } from "../store/deep-equal.ts";
import { Interner } from "../store/interner.ts";
import { Links } from "../store/links.ts";
import { SetMultimap } from "../store/set-multimap.ts";
import type { FlushPhase } from "../store/string-sets.ts";
import type { Bucket, EndpointBuckets } from "./buckets.ts";
import type { ClusterView } from "./cluster-view.ts";
import { planRoute, type RouteOptions, type RouteState } from "./plan-route.ts";
import type { VirtualNames } from "./virtual-names.ts";

/** The part of a rendered route that follows its endpoints. */
export interface RouteContent {
  /** The virtual addresses. Empty for a family that the route does not offer. */
  readonly v4: string;
  readonly v6: string;
  /** In byte order of their keys. `set` is the id of an endpoint set. */
  readonly splits: readonly {
    readonly key: string;
    readonly weight: number;
    readonly set: number;
  }[];
  readonly cluster?: ClusterTakeover | undefined;
}

/** The route selected for one outbound service. Shared by all callers with the same selection. */
export interface Decision {
  readonly index: number;
  readonly outbound: string;
  /** `<namespace>/<name>` of the route; empty for the implicit one. */
  readonly provenance: string;
  /** True if the callers are pods, and the route has `clusterIP`. */
  readonly takesClusterIp: boolean;
  readonly options: Required<RouteOptions>;
  /** The splits as they are declared. */
  readonly declared: readonly (Omit<LevelledSplit, "tags"> & { readonly bucket: Bucket })[];
  readonly content: Record<FlushPhase, RouteContent>;
  state: RouteState;
  isWeighted: boolean;
  /** True if `refuseFailing` refuses the calls to some port. */
  isRefusing: boolean;
  /** True if the calls to some port have moved to a fallback. */
  isOnFallback: boolean;
  /** Cached encoding of the route as a BodyManifest field. Cleared when the route changes. */
  encoded: Uint8Array | undefined;
}

/** An interned list of a caller's decisions, in byte order of their outbounds. */
export interface RouteList {
  readonly index: number;
  readonly decisions: readonly Decision[];
}

const NO_CONTENT: RouteContent = { v4: "", v6: "", splits: [] };

interface RouteDecisionsDeps {
  readonly buckets: EndpointBuckets;
  readonly cluster: ClusterView;
  readonly names: VirtualNames;
}

/** Interns decisions and route lists, and propagates bucket and virtual address changes to them. */
export class RouteDecisions {
  readonly #deps: RouteDecisionsDeps;
  readonly #decisions = new Interner<Decision>();
  readonly #byOutbound = new SetMultimap<string, Decision>();
  /** Reverse index from buckets to the decisions that use them. */
  readonly #byBucket = new Links();
  #dirty = new Set<Decision>();
  #replanned = new Set<Decision>();
  readonly #notable = new Set<Decision>();
  readonly #lists = new Interner<RouteList>();
  /** Reverse index from decisions to the lists that contain them. */
  readonly #byDecision = new Links();

  constructor(deps: RouteDecisionsDeps) {
    this.#deps = deps;
  }

  /** The decisions that have something to report. Some may have lost their last caller. */
  get notable(): ReadonlySet<Decision> {
    return this.#notable;
  }

  /** Sets or removes a Kubernetes Service. */
  defineService(name: string, service: ClusterServiceSpec | undefined): void {
    this.#deps.cluster.defineService(name, service);
    for (const decision of this.#byOutbound.of(name)) this.#dirty.add(decision);
  }

  /** Takes a reference to the decision for an outbound. `site` is as in a Viewpoint. */
  hold(outbound: string, { route, split }: Selection, isPod: boolean, site: string): Decision {
    const { buckets } = this.#deps;
    const siteFor = (tags: Tags) => (buckets.local.isLocal(serviceOf(tags) ?? "") ? site : "");
    const provenance = route === undefined ? "" : routeName(route);
    const takesClusterIp = isPod && route?.clusterIP === true;
    const { refuseFailing = false, resetConnections = false } = route ?? {};
    const key = `${outbound} ${provenance} ${takesClusterIp} ${refuseFailing} ${resetConnections} ${split.map(({ tags }) => siteFor(tags))} ${JSON.stringify(split)}`;
    return this.#decisions.hold(key, (index) => {
      const decision: Decision = {
        index,
        outbound,
        provenance,
        takesClusterIp,
        options: { refuseFailing, resetConnections },
        declared: levelledSplits(split).map(({ tags, ...declared }) => ({
          ...declared,
          bucket: buckets.hold(tags, siteFor(tags)),
        })),
        content: { before: NO_CONTENT, now: NO_CONTENT },
        state: "healthy",
        isWeighted: false,
        isRefusing: false,
        isOnFallback: false,
        encoded: undefined,
      };
      this.#byOutbound.add(outbound, decision);
      for (const { bucket } of decision.declared) this.#byBucket.link(bucket.id, index);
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
    const { buckets, sets } = this.#deps.buckets.update();
    for (const { id } of buckets) {
      for (let index = this.#byBucket.countOfLeft(id) - 1; index >= 0; index--) {
        const decision = this.#decisions.get(this.#byBucket.rightAt(id, index));
        if (decision !== undefined) this.#dirty.add(decision);
      }
    }
    for (const name of this.#deps.names.update()) {
      for (const decision of this.#byOutbound.of(name)) this.#dirty.add(decision);
    }
    const changed = [...this.#dirty].filter(
      (decision) =>
        this.#replan(decision) || decision.content.now.splits.some(({ set }) => sets.has(set)),
    );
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
    for (const { content } of this.#replanned) content.before = content.now;
    this.#replanned = new Set();
    for (const { index, decisions } of this.#lists.sweep()) {
      this.#byDecision.dropRight(index);
      for (const decision of decisions) this.#decisions.release(decision.index);
    }
    for (const decision of this.#decisions.sweep()) {
      this.#byOutbound.delete(decision.outbound, decision);
      this.#byBucket.dropRight(decision.index);
      this.#notable.delete(decision);
      for (const { set } of decision.content.now.splits) this.#deps.buckets.releaseSet(set);
      for (const { bucket } of decision.declared) this.#deps.buckets.release(bucket);
    }
  }

  /** Returns true if the decision gets other addresses, splits or sets. */
  #replan(decision: Decision): boolean {
    const { buckets, names } = this.#deps;
    const plan = planRoute(
      decision.declared.map((split) => ({ ...split, groups: split.bucket.groups.all })),
      decision.options,
    );
    const { splits, families, state, isWeighted, ambiguousPorts } = plan;
    decision.state = state;
    decision.isWeighted = isWeighted;
    decision.isRefusing = plan.refusedPorts.length > 0;
    decision.isOnFallback = plan.fallbackPorts.length > 0;
    if (state !== "healthy" || isWeighted || decision.isRefusing || decision.isOnFallback)
      this.#notable.add(decision);
    else this.#notable.delete(decision);
    const { v4, v6 } = names.of(decision.outbound) ?? NO_CONTENT;
    const former = decision.content.now;
    const next = {
      v4: families.includes(4) ? v4 : "",
      v6: families.includes(6) ? v6 : "",
      splits: splits.map(({ key, weight, candidate, groups }) => ({
        key,
        weight,
        set: buckets.holdSet(candidate.bucket, groups),
      })),
      cluster: decision.takesClusterIp
        ? clusterTakeover(this.#deps.cluster.service(decision.outbound), ambiguousPorts)
        : undefined,
    };
    for (const { set } of former.splits) buckets.releaseSet(set);
    if (deepEqual(former, next)) return false;
    decision.content.now = next;
    this.#replanned.add(decision);
    return true;
  }
}
