import {
  countWorkloads,
  endpointsOf,
  finestPreference,
  followedTakeover,
  isPreferenceKept,
  oversizedNamespaces,
  type Place,
  planClusterIps,
  planFollowedRoute,
  planRoute,
  portsMissingIn,
  preferenceOf,
  preferredPlace,
} from "@ringwall/engine";
import {
  type Configuration,
  type EffectiveWorkload,
  effectiveWorkloads,
  isHostedPod,
  type WorkloadSpec,
} from "@ringwall/policy";
import {
  assignVirtualAddresses,
  callerInbounds,
  clusterPortShares,
  type Dataplane,
  FollowedRoutes,
  followedPortShares,
  implicit,
  levelledSplits,
  portShares,
  RouteIndex,
  routeName,
  SERVICE_TAG,
  type Selection,
  select,
  serviceOf,
  type VirtualAddresses,
} from "@ringwall/routes";
import type { ClusterRouting, ResolvedRoute, RoutedSplit } from "./resolved-route.ts";
import {
  markSecondary,
  mergeEndpoints,
  type Owner,
  rounded,
  standbyPorts,
} from "./routed-ports.ts";
import { type EndpointScope, SplitEndpoints } from "./split-endpoints.ts";

type Withheld = ClusterRouting["withheld"];
type Preference = ReturnType<typeof preferenceOf>;

/** All that a resolved route depends on about its callers. */
interface CallerView extends EndpointScope {
  readonly takesClusterIp: boolean;
  /** For each split's Service, the part of the callers' place that it prefers. */
  readonly near: readonly (readonly [service: string | undefined, place: Place])[];
  /** True if their agent can refuse calls to a ClusterIP. */
  readonly canRefuse: boolean;
  readonly withheld: Withheld;
}

const NO_ROUTES: ReadonlyMap<string, ResolvedRoute> = new Map();

/** Describes a calling workload as routes match it. */
export function dataplaneOf({ workload, labels, outbounds }: EffectiveWorkload): Dataplane {
  return {
    inbounds: callerInbounds(labels, workload.rows),
    outbounds,
    isPod: isHostedPod(workload),
  };
}

/**
 * Tells where a fleet's routes send calls. It uses the renderer's `planRoute` and the agent's
 * `portShares`, so that its answers are those of the kernel.
 */
export class RouteModel {
  readonly fleet: readonly EffectiveWorkload[];
  /** The virtual addresses of every service that some workload calls. */
  readonly addresses: ReadonlyMap<string, VirtualAddresses>;
  readonly endpoints: SplitEndpoints;
  readonly #index: RouteIndex;
  /** What followed routes may prefer. */
  readonly #prefers: Preference;
  readonly #routes = new Map<string, ResolvedRoute>();
  readonly #followed: FollowedRoutes;
  readonly #followedLists = new Map<string, ReadonlyMap<string, ResolvedRoute>>();

  constructor(configuration: Configuration, workloads: readonly WorkloadSpec[]) {
    this.fleet = effectiveWorkloads(configuration, workloads);
    this.addresses = assignVirtualAddresses(this.fleet.flatMap(({ outbounds }) => outbounds));
    this.#index = new RouteIndex(configuration.routes);
    this.#followed = new FollowedRoutes(configuration.routes);
    this.endpoints = new SplitEndpoints(configuration, workloads, this.fleet);
    this.#prefers = finestPreference(configuration.clusterServices ?? []) && "zone";
  }

  /** Returns the workloads that serve a service, whatever their health. */
  serversOf(service: string): readonly EffectiveWorkload[] {
    return this.endpoints.serversOf(service);
  }

  /** Returns a caller's route to each of its outbounds. */
  routesOf(caller: EffectiveWorkload): ResolvedRoute[] {
    if (caller.outbounds.length === 0) return [];
    const selected = select(dataplaneOf(caller), this.#index);
    return Array.from(selected, ([service, selection]) =>
      this.#resolved(service, selection, caller),
    );
  }

  /** Returns a pod's followed routes by their services. Pods with the same routes share the map. */
  followedOf(caller: EffectiveWorkload): ReadonlyMap<string, ResolvedRoute> {
    const { workload, labels } = caller;
    if (this.#followed.isEmpty || !isHostedPod(workload)) return NO_ROUTES;
    const audience = this.#followed.audienceOf(callerInbounds(labels, workload.rows));
    const isOld = this.endpoints.hasOldAgent(workload);
    const place = JSON.stringify(preferredPlace(this.endpoints.placeOf(workload), this.#prefers));
    // It must have all that `#resolved` reads of a caller.
    const key = `${isOld} ${this.endpoints.siteFor(workload)} ${place} ${audience.key}`;
    const known = this.#followedLists.get(key);
    if (known !== undefined) return known;
    const selected = [...this.#followed.select(audience)];
    const resolve = ([service, route]: (typeof selected)[number], withheld?: Withheld) =>
      this.#resolved(
        service,
        { route, split: route.split },
        caller,
        isOld ? "old-agent" : withheld,
      );
    const oversized = oversizedNamespaces(
      selected.map((each) => ({
        namespace: each[1].namespace ?? "",
        size: resolve(each).cluster?.size ?? 0,
      })),
    );
    const routes = new Map(
      selected.map((each) => [
        each[0],
        resolve(each, oversized.has(each[1].namespace ?? "") ? "too-large" : undefined),
      ]),
    );
    this.#followedLists.set(key, routes);
    return routes;
  }

  /** Returns a caller's followed route to a service, or else its `namedRouteOf`. */
  routeOf(caller: EffectiveWorkload, service: string): ResolvedRoute {
    return this.followedOf(caller).get(service) ?? this.namedRouteOf(caller, service);
  }

  /** Returns the route that a caller takes to a service's name, or would take if that were an outbound. */
  namedRouteOf(caller: EffectiveWorkload, service: string): ResolvedRoute {
    const selected = select({ ...dataplaneOf(caller), outbounds: [service] }, this.#index);
    return this.#resolved(service, selected.get(service) ?? implicit(service), caller);
  }

  /** Returns the route that spreads calls over all of a service's endpoints, much as kube-proxy does. */
  implicitRouteOf(service: string): ResolvedRoute {
    return this.#resolved(service, implicit(service));
  }

  #resolved(
    service: string,
    selection: Selection,
    caller?: EffectiveWorkload,
    withheld?: Withheld,
  ): ResolvedRoute {
    const { route, split } = selection;
    const { endpoints } = this;
    const spec = caller?.workload;
    const pod = route?.clusterIP === true && spec && isHostedPod(spec) ? spec : undefined;
    const names = [...new Set(split.map(({ tags }) => serviceOf(tags)))];
    const view: CallerView = {
      site: spec ? endpoints.siteFor(spec, names) : "",
      // Without a caller, the route stands for kube-proxy.
      usesSlices: route?.clusterIP === true || spec === undefined,
      takesClusterIp: pod !== undefined,
      near: names.flatMap((name) => {
        const prefers = this.#preferenceOf(name, service, route?.followed === true);
        return pod && prefers
          ? [[name, preferredPlace(endpoints.placeOf(pod), prefers)] as const]
          : [];
      }),
      canRefuse: pod !== undefined && !endpoints.hasOldAgent(pod),
      withheld,
    };
    const key = `${service} ${route && routeName(route)} ${JSON.stringify(view)}`;
    const resolved = this.#routes.get(key) ?? {
      route,
      ...this.#resolve(service, selection, view),
    };
    this.#routes.set(key, resolved);
    return resolved;
  }

  #preferenceOf(own: string | undefined, dialled: string, isFollowed: boolean): Preference {
    const { endpoints } = this;
    return preferenceOf(
      endpoints.clusterService(own),
      endpoints.clusterService(dialled),
      isFollowed,
    );
  }

  #resolve(
    service: string,
    { route, split }: Selection,
    view: CallerView,
  ): Omit<ResolvedRoute, "route"> {
    const { endpoints: found } = this;
    const { withheld } = view;
    /** The workload behind each endpoint: the healthiest, if several have its address. */
    const owners = new Map<string, Owner>();
    const near = new Map(view.near);
    const candidates = levelledSplits(split).map((each) => {
      const { all: groups, checks } = found.groupsOf(each, view, owners);
      return {
        ...each,
        groups,
        checks,
        near: near.get(serviceOf(each.tags)) ?? {},
        hasUnknownSlices: found.clusterService(serviceOf(each.tags))?.unknownSlices !== undefined,
      };
    });
    const known = found.clusterService(service);
    const valid = candidates.filter(({ port }) => port?.invalid === undefined);
    const backends = [
      ...new Set(valid.flatMap(({ tags }) => found.clusterService(serviceOf(tags)) ?? [])),
    ];
    const isFollowed = route?.followed === true;
    const takeover = isFollowed && !withheld ? followedTakeover(candidates, known) : undefined;
    const plan = isFollowed
      ? planFollowedRoute(candidates, takeover)
      : planRoute(candidates, route);
    const { splits: planned, families, isMixed, state, failsOver } = plan;
    const virtual = this.addresses.get(service) ?? assignVirtualAddresses([service]).get(service);
    const sharesOf = (splits: readonly Omit<(typeof planned)[number], "candidate">[]) =>
      portShares({
        virtualAddressV4: (families.includes(4) && virtual?.v4) || "",
        virtualAddressV6: (families.includes(6) && virtual?.v6) || "",
        splits: splits.map((each) => ({ ...each, endpoints: endpointsOf(each.groups).sort() })),
      });
    const limited = (isFollowed ? planned : []).map(({ candidate, groups, ...each }) => ({
      ...each,
      port: candidate.port?.dialled,
      endpoints: endpointsOf(groups).sort(),
    }));
    const rendered = isFollowed
      ? followedPortShares({ splits: limited }, takeover)
      : sharesOf(planned);
    const positions = new Map(
      planned.map((each) => [each.key, candidates.indexOf(each.candidate)]),
    );
    const dialled = rendered.map(({ splits, ...port }) => {
      const shares = candidates.map(() => 0);
      for (const { key, share } of splits) {
        const at = positions.get(key) ?? 0;
        shares[at] = (shares[at] ?? 0) + share;
      }
      const refusedSplits = splits.flatMap(({ key, endpoints }) =>
        endpoints.length === 0 ? (positions.get(key) ?? []) : [],
      );
      return {
        ...port,
        shares: shares.map(rounded),
        endpoints: mergeEndpoints(splits, owners),
        ...(refusedSplits.length > 0 && { refusedSplits }),
      };
    });
    const splits = candidates.map((candidate, at): RoutedSplit => {
      const {
        groups: all,
        checks: _checks,
        near: _near,
        hasUnknownSlices: _unknown,
        ...declared
      } = candidate;
      const groups = planned.flatMap((each) => (each.candidate === candidate ? each.groups : []));
      const earlier = candidates.slice(0, at).flatMap((each) => each.groups);
      return {
        ...declared,
        endpoints: countWorkloads(groups),
        families: [...new Set(groups.map(({ family }) => family))].sort(),
        candidates: countWorkloads(all),
        candidatePorts: failsOver ? [...new Set(all.map(({ port }) => port))] : [],
        missingPorts: declared.level === undefined ? [] : portsMissingIn(earlier, all),
      };
    });
    const possible = failsOver ? sharesOf(candidates.map((each) => ({ ...each, weight: 1 }))) : [];
    const standby = standbyPorts(possible, dialled, owners);
    const ports = markSecondary(dialled, standby, isFollowed ? [] : splits);
    const excluded = found.excluded(
      isFollowed ? planned.map((each) => each.candidate) : candidates,
      ports,
      view,
    );
    const { refusedPorts, fallbackPorts } = plan;
    const resolved = {
      service,
      state,
      families: isFollowed ? [...new Set(ports.map(({ family }) => family))] : families,
      isMixed,
      splits,
      ports,
      excluded,
      failsOver,
      standby,
      refusedPorts,
      fallbackPorts,
      rivals: [
        ...new Set(plan.rivals.flatMap(({ workloads }) => [...workloads.keys()].map(String))),
      ].sort(),
      unknownSlices: (route?.clusterIP ? backends : []).flatMap(
        ({ name, unknownSlices: reason }) => (reason ? { service: name, reason } : []),
      ),
    };
    if (!view.takesClusterIp) return resolved;
    const selected = () =>
      found.groupsOf({ tags: { [SERVICE_TAG]: service } }, view, new Map()).all;
    const own = isFollowed
      ? undefined
      : planClusterIps(candidates, plan, known, view.canRefuse ? selected : undefined);
    const unplaced = valid.flatMap(({ tags, groups, near: place }) => {
      const name = serviceOf(tags) ?? "";
      return isPreferenceKept(groups, place, this.#preferenceOf(name, service, isFollowed))
        ? []
        : name;
    });
    const zoneOnly = (isFollowed ? backends : []).flatMap(({ name }) =>
      this.#preferenceOf(name, service, false) === "node" ? name : [],
    );
    const size = limited.reduce((sum, { endpoints }) => sum + 1 + endpoints.length, 0);
    const hasPods = this.serversOf(service).some(({ workload }) => isHostedPod(workload));
    const cluster = {
      service: known,
      ports: own ? clusterPortShares(ports, own.takeover) : ports,
      refusedPorts: own?.refusedPorts ?? [],
      unshared: found.unshared(
        service,
        candidates.flatMap(({ groups }) => groups),
      ),
      hinted: [...new Set([known, ...backends])].flatMap((each) =>
        each?.hasTopologyHints ? each.name : [],
      ),
      prefersNear: view.near.some(([name = ""]) => !unplaced.includes(name)),
      unplaced: [...new Set(unplaced)],
      zoneOnly,
      hasPods,
      size,
      withheld,
    };
    return { ...resolved, cluster };
  }
}
