import {
  icmpPorts,
  memoize,
  type OrderedRule,
  Protocol,
  protocolHasPorts,
  type ResolvedRule,
  RuleAction,
  RuleDirection,
  RuleTier,
} from "@ringwall/wire";
import { canonical, type PolicyInput } from "../canonical.ts";
import { isMarker } from "../markers.ts";
import { matchOf } from "../ordered-rule.ts";
import { compareRules, type DecisionRule } from "./decide.ts";

/** A rule from either list of a rendered policy. */
export interface BodyRule extends DecisionRule {
  /** The canonical peer set, shared with the policy. */
  readonly peerCidrs: readonly string[];
  /** Set if the rule's list does not define its protocol. An agent refuses such a policy. */
  readonly hasUnknownProtocol?: true;
}

/** Returns an entry of a canonical policy's rule lists as `bodyRules` has it. Undefined for a marker. */
export function bodyRule(rule: ResolvedRule | OrderedRule): BodyRule | undefined {
  return "ruleId" in rule && isMarker(rule) ? undefined : toBodyRule(rule);
}

const toBodyRule = memoize(
  (rule: ResolvedRule | OrderedRule): BodyRule =>
    "ruleId" in rule ? fromInboundRule(rule) : fromOrderedRule(rule),
);

const INBOUND_RULE_PROTOCOLS = new Set<Protocol>([Protocol.TCP, Protocol.UDP, Protocol.ICMP]);

/**
 * Returns all of a policy's rules in evaluation order, with both directions mixed. Policies that
 * share a canonical rule get the same object for it, so callers can cache by identity. The markers
 * in a node's policy are left out.
 *
 * @throws RenderedError `malformed-policy` if `canonical` refuses the policy
 */
export function bodyRules(policy: PolicyInput | undefined): BodyRule[] {
  const { inboundRules, orderedRules } = canonical(policy);
  const plainRules = inboundRules.filter((rule) => !isMarker(rule));
  return [...plainRules, ...orderedRules].map(toBodyRule).sort(compareRules);
}

/** Returns the `bodyRules` of one direction. */
export function rulesInOrder(
  policy: PolicyInput | undefined,
  direction: RuleDirection,
): BodyRule[] {
  return bodyRules(policy).filter((rule) => rule.direction === direction);
}

function fromInboundRule({ ruleId, protocol, ports, peerCidrs }: ResolvedRule): BodyRule {
  return {
    id: ruleId,
    direction: RuleDirection.INBOUND,
    action: RuleAction.ALLOW,
    tier: RuleTier.ORDINARY,
    order: 0,
    protocol,
    // Hosts ignore the ports of an ICMP rule, so they must not be read as types.
    ports: protocolHasPorts(protocol) ? ports : [],
    peerCidrs,
    ...(!INBOUND_RULE_PROTOCOLS.has(protocol) && { hasUnknownProtocol: true }),
  };
}

function fromOrderedRule(rule: OrderedRule): BodyRule {
  const { ruleId, protocol, ports, peerCidrs } = matchOf(rule);
  return {
    id: ruleId,
    direction: rule.direction,
    action: rule.action,
    tier: rule.tier,
    order: rule.order,
    protocol,
    ports: protocol === Protocol.ICMP ? icmpPorts(rule) : ports,
    peerCidrs,
    ...(rule.interfaces.length > 0 && { interfaces: rule.interfaces }),
    ...(rule.domains.length > 0 && { domains: rule.domains }),
    ...(rule.expiresUnixS > 0 && { expiresUnixS: rule.expiresUnixS }),
  };
}
