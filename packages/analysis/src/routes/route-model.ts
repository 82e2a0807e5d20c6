import {
  EndpointGroups,
  endpointsOf,
  localAddressesOf,
  planRoute,
  type RouteState,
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
  type Family,
  formatEndpoint,
  implicit,
  inboundTags,
  type LevelledSplit,
  levelledSplits,
  type PortShares,
  portShares,
  type Route,
  RouteIndex,
  routeName,
  type Selection,
  select,
  selectorMatches,
  serviceOf,
  type Tags,
  type VirtualAddresses,
} from "@ringwall/routes";

/** An endpoint, with the fraction of one port's new connections that it gets. */
export interface RoutedEndpoint {
  readonly workload: string;
  readonly address: string;
  readonly port: number;
  readonly share: number;
  /** Present if `address` and `port` are those of the workload's host, and lead to this socket. */
  readonly container?: { readonly address: string; readonly port: number };
}

/** The workload behind an endpoint. */
type Owner = Pick<RoutedEndpoint, "workload" | "container">;

/** Where the new connections to one port of one virtual address go. */
export interface RoutedPort extends Omit<PortShares, "splits"> {
  /** The share of each of the route's splits. */
  readonly shares: readonly number[];
  readonly endpoints: readonly RoutedEndpoint[];
  /**
   * True if some split does not serve the port, but a port that every split serves leads to all its
   * endpoints. An example is one version's own port behind a mapped one. Callers hardly dial it.
   */
  readonly isSecondary: boolean;
}

/** An address that matches a route, but to which the route sends no calls. */
export interface ExcludedEndpoint {
  readonly workload: string;
  readonly address: string;
  readonly reason: EndpointState;
}

/** A split, and the endpoints that the route uses for it. */
export interface RoutedSplit extends LevelledSplit {
  /** The number of their workloads. */
  readonly endpoints: number;
  readonly families: readonly Family[];
}

/** What a route with `clusterIP` does for pods. */
export interface ClusterRouting {
  /** Undefined if the cluster has no such Service. */
  readonly service: ClusterServiceSpec | undefined;
  /** The ports that it takes over, at their ClusterIPs. All others stay with kube-proxy. */
  readonly ports: readonly RoutedPort[];
}

/** A route as the renderer renders it. All callers that take the same route share one object. */
export interface ResolvedRoute {
  readonly service: string;
  /** Undefined for the implicit route. */
  readonly route: Route | undefined;
  readonly state: RouteState;
  /** The families that the route offers. */
  readonly families: readonly Family[];
  /** True if no family reaches every split. */
  readonly isMixed: boolean;
  readonly splits: readonly RoutedSplit[];
  readonly ports: readonly RoutedPort[];
  readonly excluded: readonly ExcludedEndpoint[];
  /** Set if the callers are pods, and the route has `clusterIP`. */
  readonly cluster?: ClusterRouting;
}

/** Describes a calling workload as routes match it. */
export function dataplaneOf({ workload, labels, outbounds }: EffectiveWorkload): Dataplane {
  return { inbounds: callerInbounds(labels, workload.rows), outbounds };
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

  constructor(configuration: Configuration, workloads: readonly WorkloadSpec[]) {
    this.fleet = effectiveWorkloads(configuration, workloads);
    this.addresses = assignVirtualAddresses(this.fleet.flatMap(({ outbounds }) => outbounds));
    this.#index = new RouteIndex(configuration.routes);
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

  /** Returns the route that a caller takes to a service, or would take if that were an outbound. */
  routeOf(caller: EffectiveWorkload, service: string): ResolvedRoute {
    const selected = select({ ...dataplaneOf(caller), outbounds: [service] }, this.#index);
    return this.#resolved(service, selected.get(service) ?? implicit(service), caller);
  }

  /** Returns the route that spreads calls over all of a service's endpoints, much as kube-proxy does. */
  implicitRouteOf(service: string): ResolvedRoute {
    return this.#resolved(service, implicit(service));
  }

  #resolved(service: string, selection: Selection, caller?: EffectiveWorkload): ResolvedRoute {
    const { route, split } = selection;
    const takesClusterIp =
      route?.clusterIP === true && caller !== undefined && isHostedPod(caller.workload);
    const host = caller === undefined ? "" : siteOf(caller.workload);
    const isLocal = split.some(({ tags }) => this.#localServices.has(serviceOf(tags)));
    const site = isLocal && this.#localGuests.has(host) ? host : "";
    const key = `${service} ${route && routeName(route)} ${takesClusterIp} ${site}`;
    const resolved = this.#routes.get(key) ?? {
      route,
      ...this.#resolve(service, selection, takesClusterIp, site),
    };
    this.#routes.set(key, resolved);
    return resolved;
  }

  #resolve(
    service: string,
    { route, split }: Selection,
    takesClusterIp: boolean,
    site: string,
  ): Omit<ResolvedRoute, "route"> {
    /** The workload behind each endpoint: the healthiest, if several have its address. */
    const owners = new Map<string, Owner>();
    const candidates = levelledSplits(split).map((each) => ({
      ...each,
      groups: this.#groupsOf(each.tags, site, owners),
    }));
    const {
      splits: planned,
      families,
      isMixed,
      state,
      ambiguousPorts,
    } = planRoute(candidates, route);
    const virtual = this.addresses.get(service) ?? assignVirtualAddresses([service]).get(service);
    const rendered = portShares({
      virtualAddressV4: (families.includes(4) && virtual?.v4) || "",
      virtualAddressV6: (families.includes(6) && virtual?.v6) || "",
      splits: planned.map((each) => ({ ...each, endpoints: endpointsOf(each.groups).sort() })),
    });
    const positions = new Map(
      planned.map((each) => [each.key, candidates.indexOf(each.candidate)]),
    );
    const dialled = rendered.map(({ splits, ...port }) => {
      const shares = candidates.map(() => 0);
      for (const { key, share } of splits) {
        const at = positions.get(key) ?? 0;
        shares[at] = (shares[at] ?? 0) + share;
      }
      return { ...port, shares: shares.map(rounded), endpoints: mergeEndpoints(splits, owners) };
    });
    const splits = candidates.map((candidate) => {
      const { key, weight, tags } = candidate;
      const groups = planned.flatMap((each) => (each.candidate === candidate ? each.groups : []));
      const workloads = new Set(groups.flatMap((group) => [...group.workloads.keys()]));
      const own = new Set(groups.map(({ family }) => family));
      return { key, weight, tags, endpoints: workloads.size, families: [...own].sort() };
    });
    const ports = markSecondary(dialled, splits);
    const excluded = this.#excluded(candidates, ports, site);
    const resolved = { service, state, families, isMixed, splits, ports, excluded };
    if (!takesClusterIp) return resolved;
    const known = this.#clusterServices.get(service);
    const taken = clusterPortShares(ports, clusterTakeover(known, ambiguousPorts));
    return { ...resolved, cluster: { service: known, ports: taken } };
  }

  /** Returns a server's rows as the callers on a site reach them. */
  #servedTo(site: string, spec: WorkloadSpec): readonly ServedRow[] {
    if (!spec.local || siteOf(spec) === site) return readServed(spec, this.#isolation).rows;
    const taken = localAddressesOf(this.#localGuests.get(site) ?? []);
    const { rows } = readServed(spec, this.#isolation, { host: this.#specs.get(siteOf(spec)) });
    return rows.map((served) => withoutTaken(served, taken));
  }

  #groupsOf(tags: Tags, site: string, owners: Map<string, Owner>) {
    const groups = new EndpointGroups<string>();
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
    for (const { tags } of splits) {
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

function markSecondary(
  ports: readonly Omit<RoutedPort, "isSecondary">[],
  splits: readonly RoutedSplit[],
): RoutedPort[] {
  type Port = (typeof ports)[number];
  const isCommon = ({ shares }: Port) =>
    splits.every(({ endpoints }, at) => endpoints === 0 || shares[at] !== 0);
  const socketsOf = ({ protocol, endpoints }: Port) =>
    endpoints.map(({ address, port }) => `${protocol} ${address} ${port}`);
  const common = new Set(ports.filter(isCommon).flatMap(socketsOf));
  return ports.map((port) => ({
    ...port,
    isSecondary: !isCommon(port) && socketsOf(port).every((socket) => common.has(socket)),
  }));
}

/** An endpoint that matches several splits gets a share through each. */
function mergeEndpoints(
  splits: PortShares["splits"],
  owners: ReadonlyMap<string, Owner>,
): RoutedEndpoint[] {
  const merged = new Map<string, RoutedEndpoint>();
  for (const endpoint of splits.flatMap(({ endpoints }) => endpoints)) {
    const text = formatEndpoint(endpoint);
    const { address, port } = endpoint;
    const share = (merged.get(text)?.share ?? 0) + endpoint.share;
    merged.set(text, { workload: "", ...owners.get(text), address, port, share });
  }
  return [...merged.values()].sort((a, b) => (a.workload < b.workload ? -1 : 1));
}

/** Rendered weights are rounded to a billionth. That must not make equal shares differ. */
function rounded(share: number): number {
  return Number(share.toPrecision(6));
}
