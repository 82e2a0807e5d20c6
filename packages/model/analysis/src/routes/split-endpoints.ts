import {
  type EndpointGroup,
  EndpointGroups,
  localAddressesOf,
  type Place,
  placeOf,
  readServed,
  type ServedRow,
  servedSlice,
  withoutTaken,
} from "@ringwall/engine";
import {
  append,
  type ClusterServiceSpec,
  type Configuration,
  type EffectiveWorkload,
  type EndpointState,
  endpointState,
  Isolation,
  isHealth,
  isHostedPod,
  isLocalAddress,
  type RowSpec,
  rowAddresses,
  type SliceRow,
  siteOf,
  sliceRows,
  type WorkloadSpec,
  ZONE_LABEL,
} from "@ringwall/policy";
import {
  inboundTags,
  type LevelledSplit,
  SERVICE_TAG,
  selectorMatches,
  serviceOf,
  type Tags,
} from "@ringwall/routes";
import type { ExcludedEndpoint, RoutedPort } from "./resolved-route.ts";
import type { Owner } from "./routed-ports.ts";

/** Which endpoints a route's callers can have. */
export interface EndpointScope {
  /** The callers' host if its local addresses matter; otherwise empty. */
  readonly site: string;
  /** True if the addresses of hand-written EndpointSlices count. */
  readonly usesSlices: boolean;
}

/** Finds the endpoints that match a split, as the renderer's buckets do. */
export class SplitEndpoints {
  readonly #isolation: Isolation;
  readonly #clusterServices: ReadonlyMap<string | undefined, ClusterServiceSpec>;
  readonly #servers = new Map<string, EffectiveWorkload[]>();
  readonly #specs: ReadonlyMap<string, WorkloadSpec>;
  /** The guests with local addresses by their host, and the services that any of them serves. */
  readonly #localGuests = new Map<string, WorkloadSpec[]>();
  readonly #localServices = new Set<string | undefined>();

  constructor(
    configuration: Configuration,
    workloads: readonly WorkloadSpec[],
    fleet: readonly EffectiveWorkload[],
  ) {
    this.#isolation = Isolation.of(configuration, workloads);
    this.#clusterServices = new Map(
      configuration.clusterServices?.map((each) => [each.name, each]),
    );
    this.#specs = new Map(workloads.map((spec) => [spec.id, spec]));
    for (const spec of workloads.filter(({ local }) => local !== undefined)) {
      append(this.#localGuests, siteOf(spec), spec);
      for (const { service } of spec.rows) this.#localServices.add(service);
    }
    for (const each of fleet) {
      for (const service of new Set(each.workload.rows.map((row) => row.service)))
        append(this.#servers, service, each);
    }
  }

  /** Returns the workloads that serve a service, whatever their health. */
  serversOf(service: string): readonly EffectiveWorkload[] {
    return this.#servers.get(service) ?? [];
  }

  clusterService(name: string | undefined): ClusterServiceSpec | undefined {
    return this.#clusterServices.get(name);
  }

  placeOf(spec: WorkloadSpec): Place {
    return placeOf(spec, (node) => this.#specs.get(node)?.labels[ZONE_LABEL]);
  }

  hasOldAgent(spec: WorkloadSpec): boolean {
    return this.#specs.get(siteOf(spec))?.hasOldAgent === true;
  }

  /** Returns a caller's host if it has local addresses, and those matter to one of `services`, or to any. */
  siteFor(caller: WorkloadSpec, services?: readonly (string | undefined)[]): string {
    const matters = services?.some((service) => this.#localServices.has(service)) ?? true;
    return matters && this.#localGuests.has(siteOf(caller)) ? siteOf(caller) : "";
  }

  /** Returns the addresses of slices that have some tags, whatever their state. */
  slicesIn(tags: Tags): SliceRow[] {
    const service = this.clusterService(serviceOf(tags));
    return (service ? sliceRows(service, this.#isolation) : []).filter(({ row }) =>
      selectorMatches(tags, inboundTags(row.service, {}, row.metadata)),
    );
  }

  /** Names the pods and slices that kube-proxy may use for a Service, unless they are in one of `groups`. */
  unshared(service: string, groups: readonly EndpointGroup<string>[]): string[] {
    const isShared = (key: string) => groups.some(({ workloads }) => workloads.has(key));
    const pods = this.serversOf(service).flatMap(({ workload }) => {
      const isReady = (row: RowSpec) =>
        row.service === service &&
        rowAddresses(workload, row).some(
          (each) => endpointState(workload, row, each, this.#isolation) === "healthy",
        );
      const isPod = isHostedPod(workload) || workload.node !== undefined;
      return isPod && !isShared(workload.id) && workload.rows.some(isReady) ? workload.id : [];
    });
    const slices = this.slicesIn({ [SERVICE_TAG]: service }).flatMap(({ owner, row, state }) =>
      state === "healthy" && !isShared(row.address) ? owner : [],
    );
    return [...new Set([...pods, ...slices])];
  }

  /** Returns a server's rows as the callers on a site reach them. */
  #servedTo(site: string, spec: WorkloadSpec): readonly ServedRow[] {
    if (!spec.local || siteOf(spec) === site) return readServed(spec, this.#isolation).rows;
    const taken = localAddressesOf(this.#localGuests.get(site) ?? []);
    const { rows } = readServed(spec, this.#isolation, { host: this.#specs.get(siteOf(spec)) });
    return rows.map((served) => withoutTaken(served, taken));
  }

  /** Returns a split's endpoints, and adds the owner of each to `owners`. */
  groupsOf(
    { tags, port }: Pick<LevelledSplit, "tags" | "port">,
    { site, usesSlices }: EndpointScope,
    owners: Map<string, Owner>,
  ): EndpointGroups<string> {
    const groups = new EndpointGroups<string>(port);
    for (const each of usesSlices ? this.slicesIn(tags) : []) {
      for (const text of groups.count(each.row.address, servedSlice(each), 1))
        owners.set(text, { workload: each.owner, slice: each.slice });
    }
    for (const server of this.serversOf(serviceOf(tags) ?? "")) {
      const { id } = server.workload;
      const place = this.placeOf(server.workload);
      for (const served of this.#servedTo(site, server.workload)) {
        if (!isInSplit(tags, server, served.row)) continue;
        if (served.check) groups.checks.set(id, served.check);
        const isHealthy = served.addresses.some(({ health }) => health === "healthy");
        for (const each of served.addresses) {
          const { published } = each;
          const container = published && { address: published.address, port: published.port };
          for (const text of groups.count(id, { ...served, addresses: [each] }, 1, place)) {
            if (isHealthy || !owners.has(text))
              owners.set(text, { workload: id, ...(container && { container }) });
          }
        }
      }
    }
    return groups;
  }

  /** Returns the addresses that match some splits, but that `ports` leave out for their state. */
  excluded(
    splits: readonly LevelledSplit[],
    ports: readonly RoutedPort[],
    { site, usesSlices }: EndpointScope,
  ): ExcludedEndpoint[] {
    const used = new Set(
      ports.flatMap(({ endpoints }) =>
        endpoints.map((each) => `${each.workload} ${(each.container ?? each).address}`),
      ),
    );
    const found = new Map<string, ExcludedEndpoint>();
    for (const { tags } of splits.filter(({ port }) => port?.invalid === undefined)) {
      for (const { owner, row, state } of usesSlices ? this.slicesIn(tags) : []) {
        const key = `${owner} ${row.address}`;
        if (state !== "healthy" && !used.has(key))
          found.set(key, { workload: owner, address: row.address, reason: state });
      }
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
