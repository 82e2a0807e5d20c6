import {
  comparedPortMatches,
  dialledProtocolMatches,
  type Family,
  inexpressible,
  protocolMatch,
  toNftComment,
} from "@ringwall/nftables";
import { compareRules, matchOf } from "@ringwall/rendered";
import {
  icmpPorts,
  memoize,
  type OrderedRule,
  Protocol,
  type ProtocolPorts,
  portProtocolName,
  type ResolvedRule,
  RuleAction,
  RuleDirection,
  RuleTier,
  type WorkloadPolicy,
} from "@ringwall/wire";

/** A rule from either list of a policy, with the nft fragments that do not depend on its peers. */
export interface PolicyRule extends Pick<OrderedRule, "direction" | "action" | "tier" | "order"> {
  readonly id: string;
  readonly peers: readonly string[];
  readonly comment: string;
  /** Alternative matches for protocol and port. None if the rule covers nothing in that family. */
  readonly matches: Readonly<Record<Family, readonly string[]>>;
  /** Alternative matches for a connection to a published port. */
  readonly published: Readonly<Record<Family, readonly string[]>>;
  /** True if the rule is limited to some TCP, UDP or SCTP ports. */
  readonly hasPorts: boolean;
}

const ORDINARY_ALLOW = {
  direction: RuleDirection.INBOUND,
  action: RuleAction.ALLOW,
  tier: RuleTier.ORDINARY,
  order: 0,
} as const;

/** The protocols that `WorkloadPolicy.inbound_rules` may use. */
const INBOUND_RULE_PROTOCOLS = new Set<Protocol>([Protocol.TCP, Protocol.UDP, Protocol.ICMP]);

/** Returns the rules of a canonical policy in evaluation order, with both directions mixed. */
export function policyRules({ inboundRules, orderedRules }: WorkloadPolicy): readonly PolicyRule[] {
  const plain = inboundRules.map(fromInboundRule);
  if (orderedRules.length === 0) return plain;
  return [...plain, ...orderedRules.map(fromOrderedRule)].sort(compareRules);
}

const fromInboundRule = memoize((rule: ResolvedRule): PolicyRule => {
  const { protocol, ports, ruleId } = rule;
  if (!INBOUND_RULE_PROTOCOLS.has(protocol)) {
    throw inexpressible(`protocol ${protocol} of rule "${ruleId}" is not known`);
  }
  return toPolicyRule(ORDINARY_ALLOW, rule, protocol === Protocol.ICMP ? [] : ports);
});

const fromOrderedRule = memoize((rule: OrderedRule): PolicyRule => {
  const match = matchOf(rule);
  const ports = match.protocol === Protocol.ICMP ? icmpPorts(rule) : match.ports;
  return toPolicyRule(rule, match, ports);
});

function toPolicyRule(
  { direction, action, tier, order }: Pick<PolicyRule, "direction" | "action" | "tier" | "order">,
  { ruleId: id, protocol, peerCidrs: peers }: ResolvedRule,
  ports: ProtocolPorts["ports"],
): PolicyRule {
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
    comment: toNftComment(id),
    matches: { ip: matches("ip"), ip6: matches("ip6") },
    published: { ip: published("ip"), ip6: published("ip6") },
    hasPorts: withPorts !== undefined && ports.length > 0,
  };
}
