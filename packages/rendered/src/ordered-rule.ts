import { isDomainPattern, isInterfacePattern } from "@ringwall/addresses";
import {
  isKnownProtocol,
  type OrderedRule,
  Protocol,
  protocolHasPorts,
  protocolName,
  type ResolvedRule,
  RuleAction,
  RuleDirection,
  RuleTier,
} from "@ringwall/wire";
import { RenderedError } from "./errors.ts";

const DIRECTIONS = new Map<RuleDirection, string>([
  [RuleDirection.INBOUND, "inbound"],
  [RuleDirection.OUTBOUND, "outbound"],
]);
const ACTIONS = new Map<RuleAction, string>([
  [RuleAction.ALLOW, "allow"],
  [RuleAction.DENY, "deny"],
  [RuleAction.PASS, "pass"],
]);
const TIERS = new Map<RuleTier, string>([
  [RuleTier.ADMIN, "admin"],
  [RuleTier.ORDINARY, "ordinary"],
  [RuleTier.BASELINE, "baseline"],
  [RuleTier.DEFAULT, "default"],
  [RuleTier.RECEIVER, "receiver"],
]);

/** Returns `inbound` or `outbound`, or the number of an unknown direction. */
export function directionName(direction: RuleDirection): string {
  return DIRECTIONS.get(direction) ?? String(direction);
}

/** Returns `allow`, `deny` or `pass`, or the number of an unknown action. */
export function actionName(action: RuleAction): string {
  return ACTIONS.get(action) ?? String(action);
}

/** Returns `admin`, `ordinary`, `baseline`, `default` or `receiver`, or the number of an unknown tier. */
export function tierName(tier: RuleTier): string {
  return TIERS.get(tier) ?? String(tier);
}

/**
 * Returns the id, peers, protocol and ports of an ordered rule.
 *
 * @throws RenderedError `malformed-policy` if they are missing, which a canonical rule rules out
 */
export function matchOf(rule: OrderedRule): ResolvedRule {
  if (rule.match !== undefined) return rule.match;
  throw new RenderedError("malformed-policy", "an ordered rule has no match");
}

/** Returns the id of an ordered rule. */
export function orderedRuleId(rule: OrderedRule): string {
  return matchOf(rule).ruleId;
}

/**
 * Validates an ordered rule and returns its match. A rule that this build does not fully understand
 * is refused, because skipping it could lift a denial.
 */
export function checkedMatch(rule: OrderedRule): ResolvedRule {
  const match = matchOf(rule);
  const problem = problemOf(rule, match) ?? problemOfNames(rule);
  if (problem === undefined) return match;
  throw new RenderedError("malformed-policy", `ordered rule "${match.ruleId}" has ${problem}`);
}

function problemOf(rule: OrderedRule, { protocol, ports }: ResolvedRule): string | undefined {
  if (!DIRECTIONS.has(rule.direction)) return `the unknown direction ${rule.direction}`;
  if (!ACTIONS.has(rule.action)) return `the unknown action ${rule.action}`;
  if (!TIERS.has(rule.tier)) return `the unknown tier ${rule.tier}`;
  const isOutboundDenial =
    rule.direction === RuleDirection.OUTBOUND && rule.action !== RuleAction.ALLOW;
  if (rule.tier === RuleTier.RECEIVER && !isOutboundDenial)
    return "the receiver tier, but is not an outbound deny or pass rule";
  if (!isKnownProtocol(protocol)) return `the unknown protocol ${protocol}`;
  if (ports.length > 0 && !protocolHasPorts(protocol)) {
    return `ports, but protocol ${protocolName(protocol)} has none`;
  }
  const types = [...rule.icmpTypes, ...rule.icmpv6Types];
  if (types.length > 0 && protocol !== Protocol.ICMP) {
    return `ICMP types, but its protocol is ${protocolName(protocol)}`;
  }
  const invalid = types.find((type) => (type & 0xff) !== type);
  return invalid === undefined ? undefined : `the ICMP type ${invalid}; allowed are 0 to 255`;
}

/** The lists are missing from a rule that was built with the types of schema level 2. */
function problemOfNames({
  direction,
  action,
  interfaces = [],
  domains = [],
}: OrderedRule): string | undefined {
  const allows = action === RuleAction.ALLOW ? direction : undefined;
  if (interfaces.length > 0 && allows !== RuleDirection.INBOUND) {
    return "interfaces, but is not an inbound allow rule";
  }
  if (domains.length > 0 && allows !== RuleDirection.OUTBOUND) {
    return "domains, but is not an outbound allow rule";
  }
  const invalid =
    interfaces.find((name) => !isInterfacePattern(name)) ??
    domains.find((name) => !isDomainPattern(name));
  return invalid === undefined ? undefined : `the invalid name ${JSON.stringify(invalid)}`;
}
