import { packetCidr } from "@ringwall/addresses";
import { privateAddresses } from "../bridges.ts";
import { visibleAddresses } from "../locality.ts";
import type { Configuration, RowSpec, WorkloadSpec } from "../model.ts";
import { findQuarantines, hasStandardRulesets, type Quarantine } from "./rulesets.ts";

/** Why routes do not use an address at which a workload serves. */
export type EndpointExclusion =
  "quarantined" | "host-quarantined" | "address-quarantined" | "container-bridge";

/** Returns a configuration's quarantines, without the rulesets that are merely named like one. */
export function standardQuarantines(configuration: Configuration): Quarantine[] {
  return findQuarantines(configuration).filter(hasStandardRulesets);
}

/** The workloads and addresses that a fleet's quarantines cut off. Immutable. */
export class Isolation {
  static readonly NONE: Isolation = new Isolation([], () => undefined);

  /** Ids of the quarantined workloads. */
  readonly workloads: ReadonlySet<string>;
  /** The addresses that all hosts deny, as host prefixes: the recorded ones, and those reported since. */
  readonly addresses: ReadonlySet<string>;

  constructor(
    quarantines: readonly Quarantine[],
    specOf: (id: string) => WorkloadSpec | undefined,
  ) {
    this.workloads = new Set(quarantines.map(({ workload }) => workload));
    this.addresses = new Set(
      quarantines.flatMap(({ workload, addresses }) => {
        const spec = specOf(workload);
        const reported = spec && visibleAddresses({ ...spec, addresses: this.peerAddresses(spec) });
        return [...addresses, ...(reported ?? [])].map(packetCidr);
      }),
    );
  }

  /** Returns what the quarantines of a configuration cut off in a fleet. */
  static of(configuration: Configuration, workloads: readonly WorkloadSpec[]): Isolation {
    const quarantines = standardQuarantines(configuration);
    if (quarantines.length === 0) return Isolation.NONE;
    const specs = new Map(workloads.map((spec) => [spec.id, spec]));
    return new Isolation(quarantines, (id) => specs.get(id));
  }

  /**
   * Returns the addresses that a selector of the workload matches on other hosts. A host lacks those of
   * its private bridges, because other machines use the same ones, and under a quarantine those of all its
   * bridges. A host gains nothing by falsely marking an address: no selector allows it either, and a
   * recorded address stays denied.
   */
  peerAddresses(spec: WorkloadSpec): readonly string[] {
    const { id, addresses, bridgeAddresses } = spec;
    if (bridgeAddresses === undefined) return addresses;
    const hidden = this.workloads.has(id) ? bridgeAddresses : privateAddresses(spec);
    return addresses.filter((address) => !hidden.includes(address));
  }

  /** Returns the further addresses at which the outbound rules of a host's guests match that host. */
  gatewayAddresses(spec: WorkloadSpec): readonly string[] {
    if (this.workloads.has(spec.id)) return [];
    return privateAddresses(spec).filter((address) => spec.addresses.includes(address));
  }

  /** Returns why routes leave out one address of a service row, or undefined if they use it. */
  exclusion(spec: WorkloadSpec, row: RowSpec, address: string): EndpointExclusion | undefined {
    if (!row.address && spec.bridgeAddresses?.includes(address)) return "container-bridge";
    if (this.workloads.size === 0) return undefined;
    if (this.workloads.has(spec.id)) return "quarantined";
    if (spec.host !== undefined && this.workloads.has(spec.host)) return "host-quarantined";
    return this.denies(address) ? "address-quarantined" : undefined;
  }

  /** True if all hosts deny a bare address. */
  denies(address: string): boolean {
    return this.addresses.has(packetCidr(address));
  }
}

/** Returns the workloads, each with its `peerAddresses` as addresses, and its `gatewayAddresses` as bridges. */
export function withPeerAddresses(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
): readonly WorkloadSpec[] {
  const isolation = Isolation.of(configuration, workloads);
  return workloads.map((spec) => {
    const addresses = isolation.peerAddresses(spec);
    if (addresses === spec.addresses) return spec;
    return { ...spec, addresses, bridgeAddresses: isolation.gatewayAddresses(spec) };
  });
}
