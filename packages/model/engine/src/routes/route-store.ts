import { rowProblem } from "@ringwall/endpointmeta";
import { isHostedPod, NAMESPACE_LABEL, type RouteSpec, type WorkloadSpec } from "@ringwall/policy";
import {
  type Audience,
  callerInbounds,
  type FollowedRoutes,
  type Inbound,
  RouteIndex,
  routeName,
  select,
  servicesReached,
  WILDCARD,
} from "@ringwall/routes";
import type { LabelIndex } from "../labels/label-index.ts";
import { Interner } from "../store/interner.ts";
import { Membership, NO_LIST } from "../store/membership.ts";
import { SetMultimap } from "../store/set-multimap.ts";
import { YieldBudget } from "../store/yield-budget.ts";
import type { EndpointBuckets } from "./buckets.ts";
import type { ClusterCallers } from "./cluster-callers.ts";
import type { ClusterView } from "./cluster-view.ts";
import type { CallerView, Decision } from "./decision.ts";
import type { RouteDecisions } from "./decisions.ts";
import { FollowedLists } from "./followed-lists.ts";
import { NOWHERE } from "./nearest.ts";
import type { RouteList } from "./route-lists.ts";
import type { VirtualNames } from "./virtual-names.ts";

/** A pod that only the sources for all pods match. */
const ANY_POD: readonly Inbound[] = [{ tags: { [NAMESPACE_LABEL]: WILDCARD } }];

/** A class of workloads that are routed identically: same labels, service rows and outbounds. */
interface Caller extends CallerView {
  readonly id: number;
  readonly inbounds: readonly Inbound[];
  /** In byte order. */
  readonly outbounds: readonly string[];
  /** True if they take followed routes. */
  readonly follows: boolean;
  /** True if their node's policy, or their own as a node, holds the followed routes for all pods. */
  readonly usesNodeRoutes: boolean;
  /** Their audience, once it is needed. */
  audience: Audience | undefined;
  /** Undefined until routes have been selected. */
  list: RouteList | undefined;
}

/** The called services whose route has a property for some caller. Each list is in byte order. */
export interface RouteReport {
  /** The route has no endpoint that it may use. Includes `refusing`, but no followed route. */
  readonly empty: readonly string[];
  readonly panicking: readonly string[];
  /** The route's `refuseFailing` refuses the calls to a port, or it refuses calls to a ClusterIP. */
  readonly refusing: readonly string[];
  /** Those of `refusing` whose route expects one endpoint, and has several. */
  readonly contested: readonly string[];
  /** The route is a followed one, and refuses a share. */
  readonly refusedShares: readonly string[];
  /** The calls to a port have moved to a fallback. */
  readonly fallback: readonly string[];
  /** The route follows unequal weights of endpoints. */
  readonly weighted: readonly string[];
  /** The route is a followed one, and is left out for its size. */
  readonly oversized: readonly string[];
  /** The Services in splits whose EndpointSlices are unknown. */
  readonly unknownSlices: readonly string[];
  /** The ids of the nodes whose agents do not support followed routes. */
  readonly oldNodes: readonly string[];
}

interface RouteStoreDeps {
  readonly buckets: EndpointBuckets;
  readonly cluster: ClusterView;
  readonly clusterCallers: ClusterCallers;
  readonly decisions: RouteDecisions;
  readonly labels: LabelIndex;
  readonly names: VirtualNames;
}

/** Holds the traffic routes and selects one for each outbound of each caller. */
export class RouteStore {
  readonly #deps: RouteStoreDeps;
  readonly #index = new RouteIndex();
  readonly #routes = new Map<string, RouteSpec>();
  readonly #callers = new Interner<Caller>();
  /** Workloads by their caller. */
  readonly #members = new Membership();
  readonly #byOutbound = new SetMultimap<string, Caller>();
  #touched = new Set<Caller>();
  readonly #none: RouteList;
  readonly #followedLists: FollowedLists;
  /** The followed routes that the callers have. */
  #followed: FollowedRoutes;
  #allPods: Audience;

  constructor(deps: RouteStoreDeps) {
    this.#deps = deps;
    this.#none = deps.decisions.lists.hold([]);
    this.#followedLists = new FollowedLists(deps.decisions);
    this.#followed = deps.clusterCallers.followed;
    this.#allPods = this.#followed.audienceOf(ANY_POD);
  }

  /** Adds or replaces a route. Followed routes come through `ClusterCallers` instead. */
  put(route: RouteSpec): void {
    const name = routeName(route);
    this.remove(name);
    if (route.followed) return;
    this.#routes.set(name, route);
    this.#index.add(route);
    this.#touch(route);
  }

  /** Removes a route, if present. */
  remove(name: string): void {
    const route = this.#routes.get(name);
    if (route !== undefined) {
      this.#routes.delete(name);
      this.#index.remove(route);
      this.#touch(route);
    }
  }

  /**
   * Selects routes for callers that are new or may be affected by a route edit. Returns the
   * workloads whose route list changed.
   */
  *applyEdits(perStep: number): Generator<void, readonly number[]> {
    const gone = this.#callers.sweep();
    for (const caller of gone) this.#dropCaller(caller);
    if (gone.length > 0) this.#followedLists.sweep();
    this.#takeFollowed();
    if (this.#deps.buckets.local.takeChange()) {
      this.#followedLists.clear();
      for (const caller of this.#callers.values()) if (caller.site) this.#touched.add(caller);
    }
    const touched = this.#touched;
    this.#touched = new Set();
    const workloads: number[] = [];
    const pause = new YieldBudget(perStep);
    for (const caller of touched) {
      if (pause.isDue(caller.outbounds.length + Number(caller.follows))) yield;
      const before = caller.list;
      this.#decide(caller);
      for (let at = this.#members.count(caller.id) - 1; caller.list !== before && at >= 0; at--) {
        workloads.push(this.#members.at(caller.id, at));
      }
    }
    return workloads;
  }

  /** Describes the routes that are in use. Call it once the decisions are up to date. */
  report(): RouteReport {
    const { notable, lists } = this.#deps.decisions;
    const used = [...notable].filter((decision) => lists.isUsed(decision));
    const services = (test: (decision: Decision) => boolean) =>
      [...new Set(used.filter(test).map(({ outbound }) => outbound))].sort();
    const isAuthored = ({ followedIn }: Decision) => followedIn === undefined;
    return {
      empty: services((each) => isAuthored(each) && (each.state === "empty" || each.isRefusing)),
      panicking: services(({ state }) => state === "panicking"),
      refusing: services((each) => isAuthored(each) && each.isRefusing),
      contested: services(({ isContested }) => isContested),
      refusedShares: services((each) => !isAuthored(each) && each.isRefusing),
      fallback: services(({ isOnFallback }) => isOnFallback),
      weighted: services(({ isWeighted }) => isWeighted),
      oversized: [...new Set(lists.oversized.map(({ outbound }) => outbound))].sort(),
      unknownSlices: [...new Set(used.flatMap(({ unknownSlices }) => unknownSlices))].sort(),
      oldNodes: this.#deps.clusterCallers.oldNodes,
    };
  }

  /** Has the routes of all pods selected again, also those that their nodes hold. */
  touchPods(): void {
    this.#followedLists.clear();
    for (const caller of this.#callers.values())
      if (caller.isPod || caller.usesNodeRoutes) this.#touched.add(caller);
  }

  /** The route list of a workload. */
  listOf(workload: number): RouteList {
    return this.#callers.get(this.#members.of(workload))?.list ?? this.#none;
  }

  /** Assigns a workload to a caller class. Returns true if its class changed. */
  enter(
    workload: number,
    set: number,
    outbounds: readonly string[],
    spec: WorkloadSpec,
    site: string,
  ): boolean {
    const former = this.#members.of(workload);
    const { cluster, clusterCallers } = this.#deps;
    const follows = clusterCallers.follows(spec);
    const usesNodeRoutes = clusterCallers.usesNodeRoutes(spec);
    if (outbounds.length === 0 && !follows && !usesNodeRoutes) {
      this.leave(workload);
      return former !== NO_LIST;
    }
    const usable = spec.rows
      .filter((row) => rowProblem(row) === "")
      .map(({ service, metadata }) => ({ service, metadata }));
    const isPod = isHostedPod(spec);
    const nodePlace = usesNodeRoutes ? cluster.podsPlaceOn(spec.id) : NOWHERE;
    const place = isPod ? cluster.callerPlaceOf(spec, outbounds.length > 0) : nodePlace;
    const canRefuse = clusterCallers.canRefuse(spec);
    const traits = [isPod, follows, usesNodeRoutes, canRefuse];
    const key = `${set} ${site} ${JSON.stringify([place, outbounds, usable, traits])}`;
    const { id } = this.#callers.hold(key, (made) => {
      const inbounds = callerInbounds(this.#deps.labels.labels(set), usable);
      return this.#createCaller({
        id: made,
        inbounds,
        outbounds,
        isPod,
        follows,
        usesNodeRoutes,
        site,
        place,
        canRefuse,
        audience: undefined,
        list: undefined,
      });
    });
    this.leave(workload);
    this.#members.move(workload, id);
    return id !== former;
  }

  /** Removes a workload from its caller class. */
  leave(workload: number): void {
    const caller = this.#members.of(workload);
    if (caller === NO_LIST) return;
    this.#members.move(workload, NO_LIST);
    this.#callers.release(caller);
  }

  #createCaller(caller: Caller): Caller {
    this.#touched.add(caller);
    for (const outbound of caller.outbounds) {
      this.#deps.names.hold(outbound);
      this.#byOutbound.add(outbound, caller);
    }
    return caller;
  }

  #dropCaller(caller: Caller): void {
    this.#touched.delete(caller);
    this.#setList(caller, undefined);
    for (const outbound of caller.outbounds) {
      this.#deps.names.release(outbound);
      this.#byOutbound.delete(outbound, caller);
    }
  }

  #decide(caller: Caller): void {
    const { decisions } = this.#deps;
    const selected = Array.from(select(caller, this.#index), ([outbound, selection]) =>
      decisions.hold(outbound, selection, caller),
    );
    if (caller.follows) caller.audience ??= this.#followed.audienceOf(caller.inbounds);
    const hold = (audience: Audience) =>
      this.#followedLists.hold(this.#followed, audience, { ...caller, isPod: true });
    const taken = caller.audience && hold(caller.audience);
    const onNode = caller.usesNodeRoutes ? hold(this.#allPods) : undefined;
    this.#setList(caller, decisions.lists.hold(selected, (taken ?? onNode) && { taken, onNode }));
    for (const list of [taken, onNode]) if (list !== undefined) decisions.lists.release(list);
  }

  /** Takes over a reference to `list`. */
  #setList(caller: Caller, list: RouteList | undefined): void {
    if (list !== undefined) list.callers += 1;
    if (caller.list !== undefined) {
      caller.list.callers -= 1;
      this.#deps.decisions.lists.release(caller.list);
    }
    caller.list = list;
  }

  /** Has the followed routes selected again if they have changed. */
  #takeFollowed(): void {
    const { followed } = this.#deps.clusterCallers;
    if (followed === this.#followed) return;
    const keepsAudiences = followed.audiencesKey === this.#followed.audiencesKey;
    this.#followed = followed;
    this.#allPods = followed.audienceOf(ANY_POD);
    this.#followedLists.clear();
    for (const caller of this.#callers.values()) {
      if (caller.follows || caller.usesNodeRoutes) this.#touched.add(caller);
      if (!keepsAudiences) caller.audience = undefined;
    }
  }

  #touch(route: RouteSpec): void {
    const services = servicesReached(route);
    if (services === undefined) {
      for (const caller of this.#callers.values()) this.#touched.add(caller);
      return;
    }
    for (const service of services) {
      for (const caller of this.#byOutbound.of(service)) this.#touched.add(caller);
    }
  }
}
