import {
  countWorkloads,
  EndpointGroups,
  endpointsOf,
  followedTakeover,
  localAddressesOf,
  oversizedNamespaces,
  planFollowedRoute,
  planRoute,
  portsMissingIn,
  readServed,
  type ServedRow,
  withoutTaken,
} from "@ringwall/engine";
import {
  append,
  type ClusterServiceSpec,
  type Configuration,
  clusterTakeover,
  type EffectiveWorkload,
  type EndpointState,
  effectiveWorkloads,
  endpointState,
  Isolation,
  isHealth,
  isHostedPod,
  isLocalAddress,
  type RowSpec,
  rowAddresses,
  siteOf,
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
  inboundTags,
  type LevelledSplit,
  levelledSplits,
  portShares,
  RouteIndex,
  routeName,
  type Selection,
  select,
  selectorMatches,
  serviceOf,
  type Tags,
  type VirtualAddresses,
} from "@ringwall/routes";
import type {
  ClusterRouting,
  ExcludedEndpoint,
  ResolvedRoute,
  RoutedPort,
  RoutedSplit,
} from "./resolved-route.ts";
import {
  markSecondary,
  mergeEndpoints,
  type Owner,
  rounded,
  standbyPorts,
} from "./routed-ports.ts";

type Withheld = ClusterRouting["withheld"];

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
  readonly #index: RouteIndex;
  readonly #isolation: Isolation;
  readonly #clusterServices: ReadonlyMap<string, ClusterServiceSpec>;
  readonly #servers = new Map<string, EffectiveWorkload[]>();
  readonly #specs: ReadonlyMap<string, WorkloadSpec>;
  /** The guests with local addresses by their host, and the services that any of them serves. */
  readonly #localGuests = new Map<string, WorkloadSpec[]>();
  readonly #localServices = new Set<string | undefined>();
  readonly #routes = new Map<string, ResolvedRoute>();
  readonly #followed: FollowedRoutes;
  readonly #followedLists = new Map<string, ReadonlyMap<string, ResolvedRoute>>();

  constructor(configuration: Configuration, workloads: readonly WorkloadSpec[]) {
    this.fleet = effectiveWorkloads(configuration, workloads);
    this.addresses = assignVirtualAddresses(this.fleet.flatMap(({ outbounds }) => outbounds));
    this.#index = new RouteIndex(configuration.routes);
    this.#followed = new FollowedRoutes(configuration.routes);
    this.#isolation = Isolation.of(configuration, workloads);
    this.#clusterServices = new Map(
      configuration.clusterServices?.map((each) => [each.name, each]),
    );
    this.#specs = new Map(workloads.map((spec) => [spec.id, spec]));
    for (const spec of workloads.filter(({ local }) => local !== undefined)) {
      append(this.#localGuests, siteOf(spec), spec);
      for (const { service } of spec.rows) this.#localServices.add(service);
    }
    for (const each of this.fleet) {
      for (const service of new Set(each.workload.rows.map((row) => row.service)))
        append(this.#servers, service, each);
    }
  }

  /** Returns the workloads that serve a service, whatever their health. */
  serversOf(service: string): readonly EffectiveWorkload[] {
    return this.#servers.get(service) ?? [];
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
    const host = siteOf(workload);
    const isOld = this.#specs.get(host)?.hasOldAgent === true;
    // It must have all that `#resolved` reads of a caller.
    const key = `${isOld} ${this.#localGuests.has(host) ? host : ""} ${audience.key}`;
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
    const takesClusterIp =
      route?.clusterIP === true && caller !== undefined && isHostedPod(caller.workload);
    const host = caller === undefined ? "" : siteOf(caller.workload);
    const isLocal = split.some(({ tags }) => this.#localServices.has(serviceOf(tags)));
    const site = isLocal && this.#localGuests.has(host) ? host : "";
    const key = `${service} ${route && routeName(route)} ${takesClusterIp} ${site} ${withheld}`;
    const resolved = this.#routes.get(key) ?? {
      route,
      ...this.#resolve(service, selection, takesClusterIp, site, withheld),
    };
    this.#routes.set(key, resolved);
    return resolved;
  }

  #resolve(
    service: string,
    { route, split }: Selection,
    takesClusterIp: boolean,
    site: string,
    withheld: Withheld,
  ): Omit<ResolvedRoute, "route"> {
    /** The workload behind each endpoint: the healthiest, if several have its address. */
    const owners = new Map<string, Owner>();
    const candidates = levelledSplits(split).map((each) => ({
      ...each,
      groups: this.#groupsOf(each, site, owners),
    }));
    const known = this.#clusterServices.get(service);
    const isFollowed = route?.followed === true;
    const takeover = isFollowed && !withheld ? followedTakeover(candidates, known) : undefined;
    const plan = isFollowed
      ? planFollowedRoute(candidates, takeover)
      : planRoute(candidates, route);
    const { splits: planned, families, isMixed, state, failsOver, ambiguousPorts } = plan;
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
      const { groups: all, ...declared } = candidate;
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
    const excluded = this.#excluded(
      isFollowed ? planned.map((each) => each.candidate) : candidates,
      ports,
      site,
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
    };
    if (!takesClusterIp) return resolved;
    const taken = isFollowed
      ? ports
      : clusterPortShares(ports, clusterTakeover(known, ambiguousPorts));
    const size = limited.reduce((sum, { endpoints }) => sum + 1 + endpoints.length, 0);
    const hasPods = this.serversOf(service).some(({ workload }) => isHostedPod(workload));
    return { ...resolved, cluster: { service: known, ports: taken, hasPods, size, withheld } };
  }

  /** Returns a server's rows as the callers on a site reach them. */
  #servedTo(site: string, spec: WorkloadSpec): readonly ServedRow[] {
    if (!spec.local || siteOf(spec) === site) return readServed(spec, this.#isolation).rows;
    const taken = localAddressesOf(this.#localGuests.get(site) ?? []);
    const { rows } = readServed(spec, this.#isolation, { host: this.#specs.get(siteOf(spec)) });
    return rows.map((served) => withoutTaken(served, taken));
  }

  #groupsOf({ tags, port }: LevelledSplit, site: string, owners: Map<string, Owner>) {
    const groups = new EndpointGroups<string>(port);
    for (const server of this.serversOf(serviceOf(tags) ?? "")) {
      const { id } = server.workload;
      for (const served of this.#servedTo(site, server.workload)) {
        if (!isInSplit(tags, server, served.row)) continue;
        const isHealthy = served.addresses.some(({ health }) => health === "healthy");
        for (const each of served.addresses) {
          const { published } = each;
          const container = published && { address: published.address, port: published.port };
          for (const text of groups.count(id, { ...served, addresses: [each] }, 1)) {
            if (isHealthy || !owners.has(text))
              owners.set(text, { workload: id, ...(container && { container }) });
          }
        }
      }
    }
    return groups.all;
  }

  #excluded(
    splits: readonly LevelledSplit[],
    ports: readonly RoutedPort[],
    site: string,
  ): ExcludedEndpoint[] {
    const used = new Set(
      ports.flatMap(({ endpoints }) =>
        endpoints.map((each) => `${each.workload} ${(each.container ?? each).address}`),
      ),
    );
    const found = new Map<string, ExcludedEndpoint>();
    for (const { tags } of splits.filter(({ port }) => port?.invalid === undefined)) {
      for (const server of this.serversOf(serviceOf(tags) ?? "")) {
        const { workload } = server;
        for (const row of workload.rows.filter((each) => isInSplit(tags, server, each))) {
          for (const address of rowAddresses(workload, row)) {
            const key = `${workload.id} ${address}`;
            const reason = this.#stateFor(site, workload, row, address);
            if (reason !== "healthy" && !used.has(key))
              found.set(key, { workload: workload.id, address, reason });
          }
        }
      }
    }
    return [...found.values()];
  }

  #stateFor(site: string, spec: WorkloadSpec, row: RowSpec, address: string): EndpointState {
    const state = endpointState(spec, row, address, this.#isolation);
    if (!isHealth(state) || !isLocalAddress(spec, address)) return state;
    const seen = this.#servedTo(site, spec).find((served) => served.row === row)?.addresses;
    if (seen?.some((each) => (each.published ?? each).address === address) ?? true) return state;
    return spec.local?.mayBeRouted ? "address-taken" : "not-published";
  }
}

/** True if a row of a workload belongs to the split with these tags. */
export function isInSplit(tags: Tags, { labels }: EffectiveWorkload, row: RowSpec): boolean {
  return (
    row.service === serviceOf(tags) &&
    selectorMatches(tags, inboundTags(row.service, labels, row.metadata))
  );
}
