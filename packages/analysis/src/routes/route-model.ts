import {
  countWorkloads,
  EndpointGroups,
  endpointsOf,
  localAddressesOf,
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
  formatEndpoint,
  implicit,
  inboundTags,
  type LevelledSplit,
  levelledSplits,
  type PortShares,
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
  ExcludedEndpoint,
  ResolvedRoute,
  RoutedEndpoint,
  RoutedPort,
  RoutedSplit,
} from "./resolved-route.ts";
import { portText } from "./route-warnings.ts";

/** The workload behind an endpoint. */
type Owner = Pick<RoutedEndpoint, "workload" | "container">;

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
    const plan = planRoute(candidates, route);
    const { splits: planned, families, isMixed, state, failsOver, ambiguousPorts } = plan;
    const virtual = this.addresses.get(service) ?? assignVirtualAddresses([service]).get(service);
    const sharesOf = (splits: readonly Omit<(typeof planned)[number], "candidate">[]) =>
      portShares({
        virtualAddressV4: (families.includes(4) && virtual?.v4) || "",
        virtualAddressV6: (families.includes(6) && virtual?.v6) || "",
        splits: splits.map((each) => ({ ...each, endpoints: endpointsOf(each.groups).sort() })),
      });
    const rendered = sharesOf(planned);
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
    const ports = markSecondary(dialled, standby, splits);
    const excluded = this.#excluded(candidates, ports, site);
    const { refusedPorts, fallbackPorts } = plan;
    const resolved = {
      service,
      state,
      families,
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
    const known = this.#clusterServices.get(service);
    const taken = clusterPortShares(ports, clusterTakeover(known, ambiguousPorts));
    const hasPods = this.serversOf(service).some(({ workload }) => isHostedPod(workload));
    return { ...resolved, cluster: { service: known, ports: taken, hasPods } };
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

/** Returns the `possible` endpoints of each port, without the workloads that get its calls now. */
function standbyPorts(
  possible: readonly PortShares[],
  dialled: readonly Omit<RoutedPort, "isSecondary">[],
  owners: ReadonlyMap<string, Owner>,
): RoutedPort[] {
  return possible.flatMap(({ splits, ...port }) => {
    const same = dialled.filter((each) => portText(each) === portText(port));
    const used = new Set(same.flatMap(({ endpoints }) => endpoints.map((each) => each.workload)));
    const endpoints = mergeEndpoints(splits, owners)
      .filter(({ workload }) => !used.has(workload))
      .map((each) => ({ ...each, share: 0 }));
    return endpoints.length === 0 ? [] : { ...port, shares: [], endpoints, isSecondary: false };
  });
}

function markSecondary(
  ports: readonly Omit<RoutedPort, "isSecondary">[],
  standby: readonly RoutedPort[],
  splits: readonly RoutedSplit[],
): RoutedPort[] {
  type Port = (typeof ports)[number];
  const isCommon = (port: Port) =>
    splits.every(
      ({ endpoints, candidatePorts }, at) =>
        endpoints === 0 || port.shares[at] !== 0 || candidatePorts.includes(portText(port)),
    );
  const socketsOf = ({ protocol, endpoints }: Port) =>
    endpoints.map(({ address, port }) => `${protocol} ${address} ${port}`);
  const shared = ports.filter(isCommon);
  const waiting = standby.filter((port) => shared.some((one) => portText(one) === portText(port)));
  const common = new Set([...shared, ...waiting].flatMap(socketsOf));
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
