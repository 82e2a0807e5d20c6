import { type ClusterServiceSpec, clusterTakeover } from "@ringwall/policy";
import { levelledSplits, routeName, type Selection, serviceOf, type Tags } from "@ringwall/routes";
import { deepEqual } from "../store/deep-equal.ts";
import { Interner } from "../store/interner.ts";
import { Links } from "../store/links.ts";
import { SetMultimap } from "../store/set-multimap.ts";
import type { EndpointBuckets } from "./buckets.ts";
import type { ClusterView } from "./cluster-view.ts";
import type { Decision, RouteContent } from "./decision.ts";
import { followedTakeover, planFollowedRoute } from "./plan-followed.ts";
import { planRoute } from "./plan-route.ts";
import { type RouteList, RouteLists } from "./route-lists.ts";
import type { VirtualNames } from "./virtual-names.ts";

const NO_CONTENT: RouteContent = { v4: "", v6: "", splits: [] };

interface RouteDecisionsDeps {
  readonly buckets: EndpointBuckets;
  readonly cluster: ClusterView;
  readonly names: VirtualNames;
}

/** Interns decisions, and propagates bucket and virtual address changes to them and to their lists. */
export class RouteDecisions {
  readonly #deps: RouteDecisionsDeps;
  readonly #decisions = new Interner<Decision>();
  readonly lists: RouteLists = new RouteLists(this.#decisions);
  readonly #byOutbound = new SetMultimap<string, Decision>();
  /** Reverse index from buckets to the decisions that use them. */
  readonly #byBucket = new Links();
  #dirty = new Set<Decision>();
  #replanned = new Set<Decision>();
  readonly #notable = new Set<Decision>();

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
        followedIn: route?.followed && (route.namespace ?? ""),
        options: { refuseFailing, resetConnections },
        declared: levelledSplits(split).map(({ tags, ...declared }) => ({
          ...declared,
          bucket: buckets.hold(tags, siteFor(tags), "workloads", declared.port),
        })),
        content: { before: NO_CONTENT, now: NO_CONTENT },
        size: 0,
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

  /** Applies bucket and virtual address changes. Returns the lists that may need re-rendering. */
  update(): ReadonlySet<RouteList> {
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
    for (const decision of changed) {
      decision.encoded = undefined;
      const { splits } = decision.content.now;
      decision.size = splits.reduce(
        (sum, { set }) => sum + 1 + this.#deps.buckets.sets.size(set),
        0,
      );
    }
    return this.lists.update(changed);
  }

  /**
   * Frees unreferenced lists and decisions, and discards their state from before the last flush.
   */
  sweep(): void {
    for (const { content } of this.#replanned) content.before = content.now;
    this.#replanned = new Set();
    this.lists.sweep();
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
    const service = this.#deps.cluster.service(decision.outbound);
    const candidates = decision.declared.map((split) => ({
      ...split,
      groups: split.bucket.groups.all,
    }));
    const isFollowed = decision.followedIn !== undefined;
    const followed = isFollowed ? followedTakeover(candidates, service) : undefined;
    const plan = isFollowed
      ? planFollowedRoute(candidates, followed)
      : planRoute(candidates, decision.options);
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
        port: candidate.port?.dialled,
      })),
      cluster:
        decision.takesClusterIp && !isFollowed
          ? clusterTakeover(service, ambiguousPorts)
          : followed,
    };
    for (const { set } of former.splits) buckets.releaseSet(set);
    if (deepEqual(former, next)) return false;
    decision.content.now = next;
    this.#replanned.add(decision);
    return true;
  }
}
