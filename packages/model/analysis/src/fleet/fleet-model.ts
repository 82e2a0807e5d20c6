import { isIpv6 } from "@ringwall/addresses";
import {
  ALL_PORTS,
  append,
  type PortRange,
  type WorkloadSpec,
  workloadSpec,
} from "@ringwall/policy";
import { type ExemptTraffic, parseExemptTraffic } from "@ringwall/rendered/decide";
import {
  type HostFacts,
  readHostFacts,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";
import {
  bareAddress,
  hostRoute,
  isLocalRoute,
  lastRoutesOf,
} from "../connections/address-classes.ts";
import type { HostExemptions } from "../connections/exemption-rules.ts";
import { sharedNodeOf } from "./enforcement.ts";
import { type GuestReport, guestReport } from "./guest-report.ts";
import { type PublishedSocket, publishedSockets } from "./published-sockets.ts";

/** Ports that an agent exempts from its rules. With `peer`, only for that prefix at the other end. */
export interface ExemptRange extends PortRange, Pick<ExemptTraffic, "peer"> {}

/** Traffic that another program drops. */
export interface OtherFirewall extends ExemptTraffic {
  /** For display, such as `iptables INPUT`. */
  readonly where: string;
}

/** Traffic that agents exempt from their rules, by workload id. */
export type ExemptPorts = ReadonlyMap<string, readonly ExemptRange[]>;

/**
 * Everything besides the rules that decides whether a connection passes: where each workload runs,
 * and what its agent reports. It holds no configuration, so it serves both sides of a change.
 */
export class FleetModel {
  readonly records: ReadonlyMap<string, WorkloadRecord>;
  readonly statuses: ReadonlyMap<string, WorkloadStatus>;
  /** What each host passes without a rule, as the analyses decide it. */
  readonly exemptions: ReadonlyMap<string, HostExemptions>;
  /** The ports that no inbound rule can close. Hosts that have not reported them are absent. */
  readonly alwaysAccept: ExemptPorts;
  /** The ports that outbound rules do not filter, for every process and for the agent's user. */
  readonly alwaysSend: ExemptPorts;
  readonly agentSends: ExemptPorts;
  /** The ports that only the admin tier's outbound rules filter. */
  readonly fallbackSend: ExemptPorts;
  /** Ids of the hosts that have an agent whose always-accept ports no gateway knows. */
  readonly unknown: readonly string[];
  /** The host of each guest, which always reaches it. */
  readonly hosts: ReadonlyMap<string, string>;
  /** The guests that may not be filtered, or are masqueraded. */
  readonly guests: ReadonlyMap<string, GuestReport>;
  /** The ClusterIPs of Kubernetes Services without a selector, with the name of each Service. */
  readonly selectorlessServices: Readonly<Record<string, string>>;
  /** The containers with published ports, by their host. */
  readonly publishers: ReadonlyMap<string, readonly WorkloadRecord[]>;
  #workloads: readonly WorkloadSpec[] | undefined;
  #byName: Map<string, WorkloadSpec[]> | undefined;

  constructor(
    records: readonly WorkloadRecord[],
    statuses: Iterable<WorkloadStatus> = [],
    selectorlessServices: Readonly<Record<string, string>> = {},
  ) {
    this.records = new Map(records.map((record) => [record.id, record]));
    this.statuses = new Map(Array.from(statuses, (status) => [status.workload, status]));
    this.selectorlessServices = selectorlessServices;
    this.hosts = new Map(records.flatMap(({ id, host }) => (host === "" ? [] : [[id, host]])));
    this.guests = new Map(
      records.flatMap((record) => {
        const report = guestReport(
          record,
          this.statuses.get(record.id),
          this.records.get(record.host),
        );
        return report === undefined ? [] : [[record.id, report]];
      }),
    );
    this.publishers = Map.groupBy(
      records.filter(({ container, publishedPorts }) => container && publishedPorts.length > 0),
      ({ host }) => host,
    );
    // A guest has no exempt ports, and a host-network pod has its node's.
    const others = records.filter(({ host }) => host === "");
    const reports = others.flatMap(({ id }) => {
      const status = this.statuses.get(this.networkOwnerOf(id));
      return status === undefined ? [] : { id, facts: readHostFacts(status.facts) };
    });
    this.exemptions = internedExemptions(reports);
    const reported = (
      list: "alwaysAccept" | "alwaysSend" | "alwaysSendAgent" | "fallbackSend",
    ): ExemptPorts =>
      new Map(
        reports.flatMap(({ id, facts }) =>
          facts[list] ? [[id, exemptRanges(parseEntries(facts[list]))]] : [],
        ),
      );
    this.alwaysAccept = reported("alwaysAccept");
    this.alwaysSend = reported("alwaysSend");
    this.agentSends = reported("alwaysSendAgent");
    this.fallbackSend = reported("fallbackSend");
    this.unknown = others
      .filter(({ id, leased }) => leased || (this.statuses.get(id)?.session ?? 0n) > 0n)
      .flatMap(({ id }) => (this.alwaysAccept.has(id) ? [] : [id]));
  }

  get workloads(): readonly WorkloadSpec[] {
    this.#workloads ??= Array.from(this.records.values(), workloadSpec);
    return this.#workloads;
  }

  /** Returns the traffic that other programs drop on a host although its rules allow it. */
  otherFirewalls(id: string): OtherFirewall[] {
    const entries = readHostFacts(this.statuses.get(id)?.facts).otherFirewall;
    return entries.flatMap((entry) => {
      const [traffic = "", ...where] = entry.split(" ");
      return parseEntries([traffic]).map((each) => ({ ...each, where: where.join(" ") }));
    });
  }

  /** True for a guest whose rules may not be in force, by its host's report. */
  isUnfiltered(id: string): boolean {
    return this.guests.get(id)?.problem !== undefined;
  }

  /** True for a guest that other hosts see by its host's address, in some IP version. */
  isMasqueraded(id: string): boolean {
    return (this.guests.get(id)?.masquerades.length ?? 0) > 0;
  }

  /** Returns the masqueraded guests of some hosts. They gain and lose whatever their hosts do as sources. */
  guestsBehind(hosts: ReadonlySet<string>): string[] {
    return [...this.hosts].flatMap(([id, host]) =>
      hosts.has(host) && this.isMasqueraded(id) ? id : [],
    );
  }

  /** Returns the addresses of a host that source NAT can put in place of a guest's `routes`. */
  outerRoutes(host: string, routes: readonly string[]): string[] {
    if (routes.length === 0) return [];
    return this.find(host).flatMap((spec) =>
      lastRoutesOf(spec)
        .filter((outer) => !spec.bridgeAddresses?.includes(bareAddress(outer)))
        .filter((outer) => routes.some((route) => isIpv6(route) === isIpv6(outer))),
    );
  }

  /** Returns the ports that a host publishes. */
  socketsOn(host: string): PublishedSocket[] {
    return publishedSockets(this.find(host)[0], this.publishers.get(host));
  }

  /** Returns the published ports through which other hosts reach a container's port. */
  socketsTo(host: string, id: string, to: { protocol: number; port: number }): PublishedSocket[] {
    return this.socketsOn(host).filter(
      ({ container, protocol, port, routes }) =>
        container === id && protocol === to.protocol && port === to.port && routes.length > 0,
    );
  }

  /** Returns the workload whose addresses and rules apply: `id`, or a host-network pod's node. */
  networkOwnerOf(id: string): string {
    const node = sharedNodeOf(this.records.get(id));
    return this.records.has(node) ? node : id;
  }

  /** Returns, for each of `workloads`, the index of its network's owner in the same list. */
  networkOwners(workloads: readonly WorkloadSpec[]): number[] {
    const positions = new Map(workloads.map(({ id }, at) => [id, at]));
    return workloads.map(({ id }, at) => positions.get(this.networkOwnerOf(id)) ?? at);
  }

  /** Returns the workload with this id, or those that have or last had this address. */
  find(name: string): readonly WorkloadSpec[] {
    if (this.#byName === undefined) {
      this.#byName = new Map();
      for (const workload of this.workloads) {
        for (const key of [workload.id, ...lastRoutesOf(workload)])
          append(this.#byName, key, workload);
      }
    }
    return this.#byName.get(hostRoute(name) ?? name) ?? [];
  }

  /**
   * Returns the workloads that share an address, such as a floating one. Empty unless there are several.
   * A bridge's or a masqueraded guest's address does not count: it means one workload to each caller.
   */
  sharersOf(address: string): string[] {
    const route = hostRoute(address);
    if (route === undefined) return [];
    const ids = this.find(route)
      .filter(({ id, presence }) => presence !== "expired" && this.networkOwnerOf(id) === id)
      .filter((each) => !isLocalRoute(each, route))
      .filter(({ bridgeAddresses }) => !bridgeAddresses?.includes(bareAddress(route)))
      .map(({ id }) => id);
    return ids.length > 1 ? ids : [];
  }

  /** Returns the record with this id, or that of a workload that has this address now. */
  recordOf(name: string): WorkloadRecord | undefined {
    const holders = this.find(name).filter(({ presence }) => presence !== "expired");
    const holder = holders.find((each) => !isLocalRoute(each, hostRoute(name) ?? "")) ?? holders[0];
    return this.records.get(holder?.id ?? name);
  }
}

/** The model that adds nothing to the rules. Commit checks use it, because an agent can lie. */
export const RULES_ONLY: FleetModel = new FleetModel([]);

/** The warning for workloads whose always-accept ports are unknown. */
export function unknownPortsText(unknown: readonly string[]): string {
  const [first] = unknown;
  const who = unknown.length === 1 ? first : `${unknown.length} workloads, such as ${first}`;
  return `always-accept ports are unknown for ${who}: no agent report is available`;
}

/** Parses a list that an agent has reported. Invalid entries are left out. */
export function parseEntries(entries: readonly string[] = []): ExemptTraffic[] {
  return [...new Set(entries)].map(parseExemptTraffic).filter((each) => typeof each !== "string");
}

/** Returns one range for each span of each entry. A whole protocol has all ports. */
export function exemptRanges(entries: readonly ExemptTraffic[]): ExemptRange[] {
  return entries.flatMap(({ ports, ...entry }) =>
    (ports.length === 0 ? [ALL_PORTS] : ports).map((span) => ({ ...entry, ...span })),
  );
}

function internedExemptions(
  reports: readonly { readonly id: string; readonly facts: HostFacts }[],
): Map<string, HostExemptions> {
  const known = new Map<string, HostExemptions>();
  return new Map(
    reports.map(({ id, facts: { alwaysAccept, fallback, alwaysSend, fallbackSend } }) => {
      const key = [alwaysAccept, fallback, alwaysSend, fallbackSend].join(" ");
      const exemptions = known.get(key) ?? {
        inbound: { absolute: parseEntries(alwaysAccept), fallback: parseEntries(fallback) },
        outbound: { absolute: parseEntries(alwaysSend), fallback: parseEntries(fallbackSend) },
      };
      known.set(key, exemptions);
      return [id, exemptions];
    }),
  );
}
