import { isIpv6, packetCidr } from "@ringwall/addresses";
import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import type { RecordedCaller } from "../connections/recorded-callers.ts";
import { RecordedConnections } from "../connections/recorded-connections.ts";
import { overlaps } from "../fleet/agent-report.ts";
import { type FleetModel, RULES_ONLY } from "../fleet/fleet-model.ts";
import type { ResolvedRoute, RoutedEndpoint, RoutedPort } from "./route-model.ts";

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
 * Finds the endpoints to which a route sends calls that an enforced end denies. Callers that the rules treat
 * alike are judged once. Throws FleetTooLargeError.
 */
export class RouteDenials {
  readonly #model: FleetModel;
  readonly #rules: RecordedConnections;
  /** The index of each workload's address among the parties of `#rules`. */
  readonly #parties = new Map<string, number>();
  readonly #known = new Map<RoutedPort, Map<string, readonly RoutedEndpoint[]>>();

  /** `denied` answers for these callers and routes only. */
  constructor(
    { configuration, workloads, model = RULES_ONLY, before = configuration, weakened }: DenialScope,
    callers: readonly WorkloadSpec[],
    routes: Iterable<ResolvedRoute>,
  ) {
    this.#model = model;
    const specs = new Map(workloads.map((spec) => [spec.id, spec]));
    const parties: RecordedCaller[] = [];
    const add = (id: string, address: string) => {
      const key = `${id} ${address}`;
      const holder = specs.get(model.networkOwnerOf(id));
      if (holder === undefined || this.#parties.has(key)) return;
      this.#parties.set(key, parties.length);
      parties.push({ source: packetCidr(address), holders: [holder], mayBeNonWorkload: false });
    };
    for (const { id, addresses } of callers) for (const address of addresses) add(id, address);
    for (const { endpoints } of [...routes].flatMap(({ ports }) => ports)) {
      for (const { workload, address } of endpoints) add(workload, address);
    }
    this.#rules = new RecordedConnections(before, configuration, workloads, parties, weakened);
  }

  denied(caller: WorkloadSpec, { ports }: ResolvedRoute): DeniedEndpoints[] {
    return ports.flatMap((port) => {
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

  #deniedOn({ id, addresses, bridgeAddresses }: WorkloadSpec, port: RoutedPort) {
    const rules = this.#rules;
    const { alwaysAccept, alwaysSend } = this.#model;
    const sources = addresses
      .filter((each) => isIpv6(each) === (port.family === 6) && !bridgeAddresses?.includes(each))
      .flatMap((address) => this.#parties.get(`${id} ${address}`) ?? []);
    if (sources.length === 0) return [];
    const classes = sources.map((source) => rules.classesOf(source));
    const key = JSON.stringify([
      rules.profileOf(id),
      rules.isEnforced(id),
      classes,
      alwaysSend.get(id),
    ]);
    const byCaller = this.#known.get(port) ?? new Map<string, readonly RoutedEndpoint[]>();
    const protocol = port.protocol === "udp" ? Protocol.UDP : Protocol.TCP;
    const denies = (way: "inbound" | "outbound", local: string, party: number, number: number) => {
      const exempt = (way === "inbound" ? alwaysAccept : alwaysSend).get(local) ?? [];
      if (!rules.isEnforced(local) || overlaps(exempt, { protocol, start: number, end: number }))
        return false;
      const verdict = rules.verdict(way, local, party, protocol, number);
      return verdict?.allowed === false && !verdict.isConditional;
    };
    const isDenied = ({ workload, address, port: number }: RoutedEndpoint) => {
      const owner = this.#model.networkOwnerOf(workload);
      const party = this.#parties.get(`${workload} ${address}`);
      return (
        (party !== undefined && denies("outbound", id, party, number)) ||
        sources.every((source) => denies("inbound", owner, source, number))
      );
    };
    const denied = byCaller.get(key) ?? port.endpoints.filter(isDenied);
    this.#known.set(port, byCaller.set(key, denied));
    return denied;
  }
}
