import { isIpv6, packetCidr } from "@ringwall/addresses";
import { type Configuration, siteOf, visibleAddresses, type WorkloadSpec } from "@ringwall/policy";
import { Protocol, RuleTier } from "@ringwall/wire";
import type { RecordedCaller } from "../connections/recorded-callers.ts";
import { RecordedConnections } from "../connections/recorded-connections.ts";
import { type FleetModel, RULES_ONLY } from "../fleet/fleet-model.ts";
import type { ResolvedRoute, RoutedEndpoint, RoutedPort } from "./resolved-route.ts";

/** The endpoints of one port that the rules keep a caller from reaching. */
export interface DeniedEndpoints {
  readonly port: RoutedPort;
  readonly endpoints: readonly RoutedEndpoint[];
}

/** The state of the fleet in which routes are judged. */
export interface DenialScope {
  readonly configuration: Configuration;
  readonly workloads: readonly WorkloadSpec[];
  readonly model?: FleetModel | undefined;
  /** For a preview: the configuration that it replaces, and the hosts that the author stops enforcing. */
  readonly before?: Configuration | undefined;
  readonly weakened?: readonly string[] | undefined;
}

/**
 * Finds the endpoints to which a route sends calls that an enforced end denies, now or after a failover.
 * Callers that the rules treat alike are judged once. Throws FleetTooLargeError.
 */
export class RouteDenials {
  readonly #model: FleetModel;
  readonly #rules: RecordedConnections;
  /** The index of each workload's address among the parties of `#rules`. */
  readonly #parties = new Map<string, number>();
  readonly #specs: ReadonlyMap<string, WorkloadSpec>;
  /** The workloads by their visible addresses, once a slice needs them. */
  #holders: ReadonlyMap<string, string> | undefined;
  readonly #known = new Map<RoutedPort, Map<string, readonly RoutedEndpoint[]>>();

  /** `denied` answers for these callers and routes only. */
  constructor(
    { configuration, workloads, model = RULES_ONLY, before = configuration, weakened }: DenialScope,
    callers: readonly WorkloadSpec[],
    routes: Iterable<ResolvedRoute>,
  ) {
    this.#model = model;
    const specs = new Map(workloads.map((spec) => [spec.id, spec]));
    this.#specs = specs;
    const parties: RecordedCaller[] = [];
    const add = (id: string, address: string, mayBeOutside = false) => {
      const key = `${id} ${address}`;
      const holder = specs.get(model.networkOwnerOf(id));
      if ((holder === undefined && !mayBeOutside) || this.#parties.has(key)) return;
      this.#parties.set(key, parties.length);
      const holders = holder ? [holder] : [];
      parties.push({ source: packetCidr(address), holders, mayBeNonWorkload: !holder });
    };
    for (const { id, addresses } of callers.flatMap((caller) => [caller, ...this.#natOf(caller)])) {
      for (const address of addresses) add(id, address);
    }
    for (const { endpoints } of [...routes].flatMap(({ ports, standby }) => [
      ...ports,
      ...standby,
    ])) {
      for (const endpoint of endpoints)
        add(this.#dialledAt(endpoint), endpoint.address, endpoint.slice !== undefined);
    }
    this.#rules = new RecordedConnections(
      before,
      configuration,
      workloads,
      parties,
      weakened,
      model.exemptions,
    );
  }

  denied(caller: WorkloadSpec, { ports, standby }: ResolvedRoute): DeniedEndpoints[] {
    return [...ports, ...standby].flatMap((port) => {
      // A host always reaches itself and its guests.
      const endpoints = this.#deniedOn(caller, port).filter(
        ({ workload }) => ![workload, this.#hostOf(workload)].includes(caller.id),
      );
      return endpoints.length === 0 ? [] : { port, endpoints };
    });
  }

  #hostOf(id: string): string {
    return this.#model.hosts.get(id) ?? this.#model.networkOwnerOf(id);
  }

  /** Returns the host that masquerades a caller, if one does. */
  #natOf({ local, host = "" }: WorkloadSpec): WorkloadSpec[] {
    const spec = local && this.#specs.get(host);
    return spec ? [spec] : [];
  }

  /** Returns the workload whose rules judge the calls to an endpoint. A slice may name any workload's address. */
  #serverOf({ workload, slice, address }: RoutedEndpoint): string {
    if (slice === undefined) return workload;
    this.#holders ??= new Map(
      [...this.#specs.values()].flatMap((spec) =>
        visibleAddresses(spec).map((each) => [packetCidr(each), spec.id] as const),
      ),
    );
    return this.#holders.get(packetCidr(address)) ?? workload;
  }

  /** Returns the workload that has an endpoint's address. */
  #dialledAt(endpoint: RoutedEndpoint): string {
    const [workload, { container }] = [this.#serverOf(endpoint), endpoint];
    return (container && this.#specs.get(workload)?.host) ?? workload;
  }

  #deniedOn(caller: WorkloadSpec, port: RoutedPort) {
    const { id } = caller;
    const rules = this.#rules;
    const partiesOf = (spec: WorkloadSpec, addresses = spec.addresses) =>
      addresses
        .filter(
          (each) => isIpv6(each) === (port.family === 6) && !spec.bridgeAddresses?.includes(each),
        )
        .flatMap((address) => this.#parties.get(`${spec.id} ${address}`) ?? []);
    const own = partiesOf(caller);
    if (own.length === 0) return [];
    const visible = partiesOf(caller, visibleAddresses(caller));
    const hosts = visible.length < own.length ? this.#natOf(caller) : [];
    const afar = [...visible, ...hosts.flatMap((host) => partiesOf(host))];
    const classes = [own, afar].map((some) => some.map((source) => rules.classesOf(source)));
    const key = JSON.stringify([rules.profileOf(id), rules.isEnforced(id), classes, hosts[0]?.id]);
    const byCaller = this.#known.get(port) ?? new Map<string, readonly RoutedEndpoint[]>();
    const protocol = port.protocol === "udp" ? Protocol.UDP : Protocol.TCP;
    const denies = (way: "inbound" | "outbound", local: string, party: number, number: number) => {
      if (!rules.isEnforced(local)) return false;
      const verdict = rules.verdict(way, local, party, protocol, number);
      return verdict?.allowed === false && !verdict.isConditional;
    };
    const isAdminRule = (host: string, party: number, number: number) => {
      const rule = rules.verdict("inbound", host, party, protocol, number)?.rule;
      return (
        rules.rulesOf("inbound", host).find((each) => each.id === rule)?.tier === RuleTier.ADMIN
      );
    };
    const isDenied = (endpoint: RoutedEndpoint) => {
      const { address, port: number, container } = endpoint;
      const workload = this.#serverOf(endpoint);
      const [owner, dialled] = [this.#model.networkOwnerOf(workload), this.#dialledAt(endpoint)];
      const party = this.#parties.get(`${dialled} ${address}`);
      const isNear = siteOf(this.#specs.get(owner) ?? { id: owner }) === siteOf(caller);
      // Of a host's rules, only the admin tier applies to an enforced container's published port.
      const isStoppedByHost = (source: number) =>
        container !== undefined &&
        denies("inbound", dialled, source, number) &&
        (!rules.isEnforced(owner) || isAdminRule(dialled, source, number));
      return (
        (party !== undefined && denies("outbound", id, party, number)) ||
        (isNear ? own : afar).every(
          (source) =>
            isStoppedByHost(source) || denies("inbound", owner, source, container?.port ?? number),
        )
      );
    };
    const denied = byCaller.get(key) ?? port.endpoints.filter(isDenied);
    this.#known.set(port, byCaller.set(key, denied));
    return denied;
  }
}
