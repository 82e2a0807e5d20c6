import { hostOf, sharedNodeOf } from "@ringwall/analysis";
import { Isolation, type Quarantine, servingTags, standardQuarantines } from "@ringwall/policy";
import { serviceOf } from "@ringwall/routes";
import { readBridgeAddresses, readHostFacts, type WorkloadStatus } from "@ringwall/wire";
import type { FleetSnapshot } from "../fleet/fleet.ts";

/** What quarantines cut off besides their own workloads. */
export interface QuarantineImpact {
  /** The quarantined workloads that are hosts, and so stop forwarding. */
  readonly hosts: readonly string[];
  /** Their registered guests that are not quarantined themselves. */
  readonly guests: readonly string[];
  /** The addresses of their container bridges. */
  readonly bridges: readonly string[];
  /** The prefixes that they are known to route, such as a node's pod CIDRs. */
  readonly networks: readonly string[];
  /** Services that lose their last endpoint. */
  readonly services: readonly string[];
  /** Their fallback ports, such as `tcp/22`, which a quarantine closes like any other. Absent if there are none. */
  readonly fallbackPorts?: readonly string[];
}

/** Finds what else is cut off if these quarantines are added. */
export function findImpact(
  fleet: FleetSnapshot,
  added: readonly Quarantine[],
  statuses: readonly WorkloadStatus[] = [],
): QuarantineImpact {
  const { configuration, records, workloads } = fleet;
  const ids = new Set(added.map(({ workload }) => workload));
  const hosts = [...ids]
    .flatMap((id) => records.get(id) ?? [])
    .filter((record) => hostOf(record) === "" && record.node === "");
  const specs = new Map(workloads.map(({ workload }) => [workload.id, workload]));
  const servedWith = (quarantines: readonly Quarantine[]) => {
    const serving = servingTags(workloads, new Isolation(quarantines, (id) => specs.get(id)));
    return new Set(serving.flatMap((tags) => serviceOf(tags) ?? []));
  };
  const others = standardQuarantines(configuration).filter(({ workload }) => !ids.has(workload));
  const remaining = servedWith([...others, ...added]);
  const fallback = statuses
    .filter(({ workload }) => ids.has(workload))
    .map(({ facts }) => readHostFacts(facts))
    .flatMap(({ fallback = [], alwaysAccept }) =>
      fallback.filter((port) => !alwaysAccept?.includes(port)),
    );
  return {
    ...(fallback.length > 0 && { fallbackPorts: [...new Set(fallback)] }),
    hosts: hosts.map(({ id }) => id),
    guests: residentsOf(fleet, ids),
    bridges: [...new Set(hosts.flatMap(({ attributes }) => readBridgeAddresses(attributes)))],
    networks: hosts.flatMap(({ guestNetworks }) => guestNetworks),
    services: [...servedWith(others)].filter((service) => !remaining.has(service)).sort(),
  };
}

/** Returns the other workloads that run on some hosts: guests, and pods on a node's network. */
export function residentsOf(
  { records }: Pick<FleetSnapshot, "records">,
  hosts: ReadonlySet<string>,
): string[] {
  return [...records.values()]
    .filter((record) => hosts.has(hostOf(record) || sharedNodeOf(record)) && !hosts.has(record.id))
    .map(({ id }) => id);
}
