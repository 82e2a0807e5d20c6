import { isIpv6 } from "@ringwall/addresses";
import { renderPolicies } from "@ringwall/engine/testing";
import { type Configuration, containsCidr, type WorkloadSpec } from "@ringwall/policy";
import { appliesTo, type BodyRule, decideOne, rulesInOrder } from "@ringwall/rendered/decide";
import {
  EnforcementMode,
  type Protocol,
  type ProtocolPorts,
  RuleAction,
  RuleDirection,
  RuleTier,
} from "@ringwall/wire";
import { directed, type FleetExemptions } from "../connections/exemption-rules.ts";

/** A protocol and port. For ICMP, the port is an `icmpPort`. */
export interface Packet {
  readonly protocol: Protocol;
  readonly port: number;
}

/** Evaluates single connections on the policies that the engine renders, as a reference. */
export class RenderedFleet {
  readonly #workloads: readonly WorkloadSpec[];
  readonly #policies: ReturnType<typeof renderPolicies>;

  readonly #exemptions: FleetExemptions | undefined;

  constructor(
    configuration: Configuration,
    workloads: readonly WorkloadSpec[],
    exemptions?: FleetExemptions,
  ) {
    this.#exemptions = exemptions;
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
    const rules = rulesInOrder(policy, direction);
    const traffic = { direction, ...packet };
    const hasPeer = ({ peerCidrs }: BodyRule) =>
      peerCidrs.some((cidr) => containsCidr(cidr, address));
    const { allowed, rule } = decideOne(rules, traffic, hasPeer);
    const { absolute, fallback } = directed(this.#exemptions?.get(id), direction);
    const lists = ({ protocol, ports }: ProtocolPorts) =>
      protocol === packet.protocol &&
      ports.some(({ start, end }) => start <= packet.port && packet.port <= end);
    if (
      allowed ||
      absolute.some((each) => lists(each) && containsCidr(each.peer ?? address, address))
    )
      return true;
    if (!fallback.some(lists) || rule?.tier === RuleTier.ADMIN) return false;
    if (direction === RuleDirection.OUTBOUND) return true;
    if (rules.some((each) => each.action === RuleAction.ALLOW && lists(each))) return false;
    // `closed-in` does not close a fallback port, but the deny rules behind it do.
    if (rule?.tier !== RuleTier.ORDINARY) return rule === undefined;
    return !rules.some(
      (each) =>
        each.action === RuleAction.DENY &&
        each.tier > RuleTier.ORDINARY &&
        appliesTo(each, traffic) &&
        hasPeer(each),
    );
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
