import { isInterfacePattern } from "@ringwall/addresses";
import {
  comparedPortMatches,
  dialledProtocolMatches,
  type Family,
  inexpressible,
  joinRule,
  protocolMatch,
  serverMatches,
  toNftComment,
} from "@ringwall/nftables";
import { type BodyRule, bodyRules } from "@ringwall/rendered";
import {
  memoize,
  Protocol,
  portProtocolName,
  RuleAction,
  RuleDirection,
  type WorkloadPolicy,
} from "@ringwall/wire";

/** A rule of a policy, with the nft fragments that do not depend on its peers. */
export interface PolicyRule extends Pick<BodyRule, "direction" | "action" | "tier" | "order"> {
  readonly id: string;
  readonly peers: readonly string[];
  readonly comment: string;
  /** Equal for rules that differ only in their peers. */
  readonly shape: string;
  /** Alternative matches for protocol and port. None if the rule covers nothing in that family. */
  readonly matches: Readonly<Record<Family, readonly string[]>>;
  /** Alternative matches for a connection to a published port. */
  readonly published: Readonly<Record<Family, readonly string[]>>;
  /** Alternative matches for the server's segments of a TCP connection. */
  readonly reversed: readonly string[];
  /** True if the rule is limited to some TCP, UDP or SCTP ports. */
  readonly hasPorts: boolean;
  /** True if all its matches are limited to some of the host's interfaces. */
  readonly hasInterfaces: boolean;
}

/** Returns the rules of a canonical policy in evaluation order, with both directions mixed. */
export function policyRules(policy: WorkloadPolicy): readonly PolicyRule[] {
  return bodyRules(policy).map(toPolicyRule);
}

const toPolicyRule = memoize((rule: BodyRule): PolicyRule => {
  const { id, direction, action, tier, order, protocol, ports, peerCidrs: peers } = rule;
  if (rule.hasUnknownProtocol) {
    throw inexpressible(`protocol ${protocol} of rule "${id}" is not known`);
  }
  const traffic = { protocol, ports };
  const interfaces = checkInterfaces(rule);
  // Unlike `iif`, a name needs no interface at load time. A list with a prefix would be an interval set.
  const through = (field: "iifname" | "oifname", all: readonly string[]) =>
    interfaces?.flatMap((name) => all.map((match) => joinRule(`${field} "${name}"`, match))) ?? all;
  const arriving = (of: (family: Family) => readonly string[]) => ({
    ip: through("iifname", of("ip")),
    ip6: through("iifname", of("ip6")),
  });
  // An ICMP rule allows pinging the host, not the machines to which the host forwards.
  const isLocal = protocol === Protocol.ICMP && action === RuleAction.ALLOW;
  const published = (family: Family) =>
    isLocal ? [] : dialledProtocolMatches(traffic, family, id);
  const withPorts = portProtocolName(protocol);
  const matches = (family: Family) => {
    // A list of port ranges is an interval set, which is briefly empty after its rule is written:
    // see load-guard.ts. Only an allow rule may miss for that moment.
    if (withPorts !== undefined && action !== RuleAction.ALLOW) {
      return comparedPortMatches(withPorts, "th dport", ports, id);
    }
    const match = protocolMatch(traffic, family, id);
    return match === undefined ? [] : [match];
  };
  return {
    id,
    direction,
    action,
    tier,
    order,
    peers,
    shape: JSON.stringify([id, direction, action, tier, traffic, interfaces]),
    comment: toNftComment(id),
    matches: arriving(matches),
    published: arriving(published),
    reversed: through("oifname", serverMatches(traffic, id)),
    hasPorts: withPorts !== undefined && ports.length > 0,
    hasInterfaces: interfaces !== undefined,
  };
});

function checkInterfaces({ id, direction, action, interfaces }: BodyRule): BodyRule["interfaces"] {
  if (interfaces === undefined) return undefined;
  if (direction !== RuleDirection.INBOUND || action !== RuleAction.ALLOW)
    throw inexpressible(`rule "${id}" has interfaces, but is not an inbound allow rule`);
  const invalid = interfaces.find((name) => !isInterfacePattern(name));
  if (invalid === undefined) return interfaces;
  throw inexpressible(`${JSON.stringify(invalid)} in rule "${id}" is not an interface name`);
}
