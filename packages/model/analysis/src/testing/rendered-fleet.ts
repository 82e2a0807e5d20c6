import { isIpv6 } from "@ringwall/addresses";
import { renderPolicies } from "@ringwall/engine/testing";
import { type Configuration, containsCidr, type WorkloadSpec } from "@ringwall/policy";
import { decideOne, rulesInOrder } from "@ringwall/rendered/decide";
import { EnforcementMode, type Protocol, RuleDirection } from "@ringwall/wire";

/** A protocol and port. For ICMP, the port is an `icmpPort`. */
export interface Packet {
  readonly protocol: Protocol;
  readonly port: number;
}

/** Evaluates single connections on the policies that the engine renders, as a reference. */
export class RenderedFleet {
  readonly #workloads: readonly WorkloadSpec[];
  readonly #policies: ReturnType<typeof renderPolicies>;

  constructor(configuration: Configuration, workloads: readonly WorkloadSpec[]) {
    this.#workloads = workloads;
    this.#policies = renderPolicies(configuration, workloads);
  }

  /** Returns the workloads that currently have an address. */
  holdersOf(address: string): WorkloadSpec[] {
    return this.#workloads.filter(
      ({ addresses, presence }) => presence !== "expired" && addresses.includes(address),
    );
  }

  /** True if one workload lets a packet from or to `address` through. */
  allows(id: string, direction: RuleDirection, address: string, packet: Packet): boolean {
    const policy = this.#policies.get(id);
    if (policy?.mode !== EnforcementMode.ENFORCED) return true;
    return decideOne(rulesInOrder(policy, direction), { direction, ...packet }, ({ peerCidrs }) =>
      peerCidrs.some((cidr) => containsCidr(cidr, address)),
    ).allowed;
  }

  /** True if the source address belongs to no workload, or one of its holders can send. */
  canSend(from: string, to: string, packet: Packet): boolean {
    const holders = this.holdersOf(from);
    return (
      holders.length === 0 ||
      holders.some(({ id }) => this.allows(id, RuleDirection.OUTBOUND, to, packet))
    );
  }

  /** Returns whether a connection passes both ends, for each address of `to` that it may use. */
  passes(from: string, to: WorkloadSpec, packet: Packet): boolean[] {
    const isAccepted = this.allows(to.id, RuleDirection.INBOUND, from, packet);
    return addressesFor(from, to).map((each) => isAccepted && this.canSend(from, each, packet));
  }
}

/** Returns the addresses of `to` in the IP version of `from`, or else its others. */
export function addressesFor(from: string, { addresses }: WorkloadSpec): readonly string[] {
  const same = addresses.filter((each) => isIpv6(each) === isIpv6(from));
  if (same.length > 0) return same;
  return addresses.length > 0 ? addresses : ["0.0.0.0"];
}
