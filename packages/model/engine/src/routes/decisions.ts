import type { ClusterServiceSpec } from "@ringwall/policy";
import {
  levelledSplits,
  refusingKey,
  routeName,
  SERVICE_TAG,
  type Selection,
  serviceOf,
  type Tags,
} from "@ringwall/routes";
import deepEqual from "fast-deep-equal";
import { Interner } from "../store/interner.ts";
import { Links } from "../store/links.ts";
import { SetMultimap } from "../store/set-multimap.ts";
import type { Bucket, BucketScope, EndpointBuckets } from "./buckets.ts";
import type { ClusterView } from "./cluster-view.ts";
import { type CallerView, type Decision, NO_CONTENT } from "./decision.ts";
import { planClusterIps } from "./kube-proxy.ts";
import { preferenceOf, preferredPlace } from "./nearest.ts";
import { followedTakeover, planFollowedRoute } from "./plan-followed.ts";
import { planRoute } from "./plan-route.ts";
import { type RouteList, RouteLists } from "./route-lists.ts";
import type { VirtualNames } from "./virtual-names.ts";

/** Enough to reach a caller's node and zone, in which thousands of decisions may differ. */
const KEY_CHARACTERS_HASHED = 1_024;

interface RouteDecisionsDeps {
  readonly buckets: EndpointBuckets;
  readonly cluster: ClusterView;
  readonly names: VirtualNames;
}

/** Interns decisions, and propagates bucket and virtual address changes to them and to their lists. */
export class RouteDecisions {
  readonly #deps: RouteDecisionsDeps;
  readonly #decisions = new Interner<Decision>(KEY_CHARACTERS_HASHED);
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

  /** Takes a reference to the decision for an outbound. */
  hold(outbound: string, { route, split }: Selection, caller: CallerView): Decision {
    const { buckets, cluster } = this.#deps;
    const provenance = route === undefined ? "" : routeName(route);
    const takesClusterIp = caller.isPod && route?.clusterIP === true;
    const mayRefuse = takesClusterIp && !route?.followed && caller.canRefuse;
    const viewOf = (tags: Tags) => {
      const name = serviceOf(tags) ?? "";
      const prefers = takesClusterIp
        ? preferenceOf(cluster.service(name), cluster.service(outbound), route.followed === true)
        : undefined;
      const scope: BucketScope = prefers ? "places" : route?.clusterIP ? "cluster" : "workloads";
      const site = buckets.local.isLocal(name) ? caller.site : "";
      return { site, scope, near: preferredPlace(caller.place, prefers) };
    };
    const whole = { [SERVICE_TAG]: outbound };
    const wholeSite = mayRefuse && viewOf(whole).site;
    const { refuseFailing = false, resetConnections = false, singleEndpoint = false } = route ?? {};
    const options = { refuseFailing, resetConnections, singleEndpoint };
    const views = JSON.stringify([split.map(({ tags }) => viewOf(tags)), wholeSite]);
    const key = `${outbound} ${provenance} ${views} ${takesClusterIp} ${JSON.stringify([options, split])}`;
    return this.#decisions.hold(key, (index) => {
      const decision: Decision = {
        index,
        outbound,
        provenance,
        takesClusterIp,
        followedIn: route?.followed && (route.namespace ?? ""),
        options,
        declared: levelledSplits(split).map(({ tags, ...declared }) => {
          const { site, scope, near } = viewOf(tags);
          return { ...declared, near, bucket: buckets.hold(tags, site, scope, declared.port) };
        }),
        selected: wholeSite === false ? undefined : buckets.hold(whole, wholeSite, "cluster"),
        content: { before: NO_CONTENT, now: NO_CONTENT },
        size: 0,
        state: "healthy",
        isWeighted: false,
        isRefusing: false,
        isContested: false,
        isOnFallback: false,
        unknownSlices: [],
        encoded: undefined,
        onNode: undefined,
        inPod: undefined,
      };
      this.#byOutbound.add(outbound, decision);
      for (const bucket of bucketsOf(decision)) this.#byBucket.link(bucket.id, index);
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
      decision.onNode = undefined;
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
      for (const bucket of bucketsOf(decision)) this.#deps.buckets.release(bucket);
    }
  }

  /** Returns true if the decision gets other addresses, splits or sets. */
  #replan(decision: Decision): boolean {
    const { buckets, cluster, names } = this.#deps;
    const { selected } = decision;
    const service = cluster.service(decision.outbound);
    const candidates = decision.declared.map((split) => ({
      ...split,
      groups: split.bucket.groups.all,
      checks: split.bucket.groups.checks,
      hasUnknownSlices: cluster.service(split.bucket.service)?.unknownSlices !== undefined,
    }));
    const isFollowed = decision.followedIn !== undefined;
    const followed = isFollowed ? followedTakeover(candidates, service) : undefined;
    const plan = isFollowed
      ? planFollowedRoute(candidates, followed)
      : planRoute(candidates, decision.options);
    const { splits, families, state, isWeighted } = plan;
    const { takeover, refusedPorts } =
      decision.takesClusterIp && !isFollowed
        ? planClusterIps(candidates, plan, service, selected && (() => selected.groups.all))
        : { takeover: followed, refusedPorts: [] };
    decision.state = state;
    decision.isWeighted = isWeighted;
    decision.isContested = plan.rivals.length > 0;
    decision.isRefusing =
      decision.isContested || plan.refusedPorts.length + refusedPorts.length > 0;
    decision.isOnFallback = plan.fallbackPorts.length > 0;
    decision.unknownSlices = candidates.flatMap(({ hasUnknownSlices, bucket, port }) =>
      hasUnknownSlices && bucket.scope !== "workloads" && !port?.invalid ? bucket.service : [],
    );
    if (isNotable(decision)) this.#notable.add(decision);
    else this.#notable.delete(decision);
    const { v4, v6 } = names.of(decision.outbound) ?? NO_CONTENT;
    const former = decision.content.now;
    const next = {
      v4: families.includes(4) ? v4 : "",
      v6: families.includes(6) ? v6 : "",
      splits: [
        ...splits.map(({ key, weight, candidate, groups }) => ({
          key,
          weight,
          set: buckets.holdSet(candidate.bucket, groups),
          port: candidate.port?.dialled,
        })),
        // These keys come last: the others start with a tag, which is `service` at the latest.
        ...refusedPorts.flatMap((port) =>
          selected
            ? { key: refusingKey(port), weight: 1, set: buckets.holdSet(selected, []), port }
            : [],
        ),
      ],
      cluster: takeover,
    };
    for (const { set } of former.splits) buckets.releaseSet(set);
    if (deepEqual(former, next)) return false;
    decision.content.now = next;
    this.#replanned.add(decision);
    return true;
  }
}

function isNotable({
  state,
  isWeighted,
  isRefusing,
  isOnFallback,
  unknownSlices,
}: Decision): boolean {
  return (
    state !== "healthy" || isWeighted || isRefusing || isOnFallback || unknownSlices.length > 0
  );
}

function bucketsOf({ declared, selected }: Decision): Bucket[] {
  return [...declared.map(({ bucket }) => bucket), ...(selected ? [selected] : [])];
}
