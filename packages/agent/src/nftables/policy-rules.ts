import {
  comparedPortMatches,
  dialledProtocolMatches,
  type Family,
  inexpressible,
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
    shape: JSON.stringify([id, direction, action, tier, traffic]),
    comment: toNftComment(id),
    matches: { ip: matches("ip"), ip6: matches("ip6") },
    published: { ip: published("ip"), ip6: published("ip6") },
    reversed: serverMatches(traffic, id),
    hasPorts: withPorts !== undefined && ports.length > 0,
  };
});
