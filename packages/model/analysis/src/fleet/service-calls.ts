/** Resolves a service's key to the connections that one caller makes to its endpoints. */
import { isIpv6 } from "@ringwall/addresses";
import type { Configuration, EffectiveWorkload } from "@ringwall/policy";
import { Protocol, protocolName } from "@ringwall/wire";
import type { ConnectionQuery, TrafficQuery } from "../explain/connection-paths.ts";
import { ExplainError } from "../explain/resolve-ends.ts";
import { RouteModel } from "../routes/route-model.ts";
import { percentText } from "../routes/route-warnings.ts";
import type { FleetModel } from "./fleet-model.ts";
import { translate } from "./translation.ts";

/** Shares that add up to 1 can miss it by this much. */
const ROUNDING = 1e-6;

/** A connection to one endpoint of a service. */
interface ServiceCall {
  /** The endpoint's workload. */
  readonly workload: string;
  readonly query: ConnectionQuery;
}

/** The calls to one port of one of a service's addresses. */
interface DialledPort extends TrafficQuery {
  readonly isV6: boolean;
  readonly isSecondary: boolean;
  /** Throws ExplainError. */
  readonly resolve: () => { readonly calls: ServiceCall[]; readonly refusedShare: number };
}

/** Where the calls of any caller to one service go. */
export class ServiceCalls {
  /** Caveats about the routes that `from` has resolved, one sentence each. */
  readonly notes: Set<string> = new Set();
  readonly #configuration: Configuration;
  readonly #fleet: FleetModel;
  readonly #service: string;
  readonly #routes: RouteModel;
  readonly #callers: ReadonlyMap<string, EffectiveWorkload>;
  readonly #clusterPorts: readonly (TrafficQuery & { readonly to: string })[];

  constructor(configuration: Configuration, fleet: FleetModel, service: string) {
    this.#configuration = configuration;
    this.#fleet = fleet;
    this.#service = service;
    this.#routes = new RouteModel(configuration, fleet.workloads);
    this.#callers = new Map(this.#routes.fleet.map((each) => [each.workload.id, each]));
    const ports = [...fleet.records.values()]
      .flatMap(({ clusterPorts }) => clusterPorts.filter((each) => each.service === service))
      .flatMap(({ addresses, port, protocol }) => addresses.map((to) => ({ to, port, protocol })));
    this.#clusterPorts = [...new Map(ports.map((each) => [JSON.stringify(each), each])).values()];
  }

  /**
   * Returns the connections of a workload or an address to one of the service's ports, or to all
   * that callers dial. Throws ExplainError if there are none.
   */
  from(from: string, traffic: TrafficQuery | undefined): ServiceCall[] {
    const record = this.#fleet.recordOf(from);
    const caller = this.#callers.get(this.#fleet.networkOwnerOf(record?.id ?? ""));
    const isDeclared = caller?.outbounds.includes(this.#service) === true;
    const dialsClusterIp = Boolean(record?.node) && !isDeclared && this.#clusterPorts.length > 0;
    const all = dialsClusterIp ? this.#atClusterIps(from) : this.#alongRoute(from, caller);
    if (!dialsClusterIp && !isDeclared)
      this.notes.add(
        `a source that does not list ${this.#service} as an outbound gets no route, and must call the endpoints directly`,
      );
    const wanted = all.filter(({ port, protocol, isSecondary }) =>
      traffic ? port === traffic.port && protocol === traffic.protocol : !isSecondary,
    );
    if (wanted.length === 0 && all.length > 0) {
      const ports = new Set(all.map(({ protocol, port }) => `${port}/${protocolName(protocol)}`));
      throw this.#error(`has no such port; it has ${[...ports].join(", ")}`);
    }
    const own = record?.id === from ? (caller?.workload.addresses ?? []) : [from];
    const calls = wanted
      .filter(({ isV6 }) => own.length === 0 || own.some((each) => isIpv6(each) === isV6))
      .flatMap(({ resolve }) => {
        const { calls: some, refusedShare } = resolve();
        if (refusedShare > 0)
          this.notes.add(`its route refuses ${percentText(refusedShare)} of the calls`);
        return some;
      });
    if (calls.length === 0) throw this.#error(`has no endpoint that takes the calls of ${from}`);
    return [...Map.groupBy(calls, (each) => JSON.stringify(each)).values()].flatMap((same) =>
      same.slice(0, 1),
    );
  }

  #atClusterIps(from: string): DialledPort[] {
    return this.#clusterPorts.map((dialled) => ({
      ...dialled,
      isV6: isIpv6(dialled.to),
      isSecondary: false,
      resolve: () => {
        const query = { ...dialled, from };
        const {
          endpoints = [],
          isThroughKubeProxy,
          refusedShare = 0,
        } = translate(this.#configuration, this.#fleet, query) ?? {};
        const calls = endpoints.map(({ workload, address, port }) => ({
          workload,
          query: { ...query, to: address, port, isThroughKubeProxy },
        }));
        return { calls, refusedShare };
      },
    }));
  }

  #alongRoute(from: string, caller: EffectiveWorkload | undefined): DialledPort[] {
    const route = caller
      ? this.#routes.namedRouteOf(caller, this.#service)
      : this.#routes.implicitRouteOf(this.#service);
    return route.ports.map(({ servicePort, family, isSecondary, endpoints, ...routed }) => {
      const protocol = routed.protocol === "udp" ? Protocol.UDP : Protocol.TCP;
      const calls = endpoints.map(({ workload, address, port }) => ({
        workload,
        query: { from, to: address, port, protocol },
      }));
      const refusedShare = 1 - endpoints.reduce((sum, { share }) => sum + share, 0);
      const resolve = () => ({ calls, refusedShare: refusedShare < ROUNDING ? 0 : refusedShare });
      return { port: servicePort, protocol, isV6: family === 6, isSecondary, resolve };
    });
  }

  #error(problem: string): ExplainError {
    return new ExplainError("address", `the service ${this.#service} ${problem}`);
  }
}
