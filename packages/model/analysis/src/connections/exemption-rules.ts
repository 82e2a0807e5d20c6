/** Expresses what a host passes without a rule as further rules, so that `decide` gives the kernel's answer. */
import { EVERY_PREFIX } from "@ringwall/addresses";
import type { PolicyRule } from "@ringwall/policy";
import {
  type DecisionRule,
  type ExemptTraffic,
  FALLBACK_RULE_ID,
  fallbackRules,
} from "@ringwall/rendered/decide";
import {
  memoize,
  Protocol,
  type ProtocolPorts,
  RuleAction,
  RuleDirection,
  RuleTier,
} from "@ringwall/wire";

/** The traffic of one direction that a host passes without a rule. */
export interface DirectedExemptions {
  /** The always-accept or always-send list, which beats every rule. */
  readonly absolute: readonly ExemptTraffic[];
  readonly fallback: readonly ProtocolPorts[];
}

/** The traffic that a host passes without a rule. */
export interface HostExemptions {
  readonly inbound: DirectedExemptions;
  readonly outbound: DirectedExemptions;
}

/** By workload id. Hosts with equal exemptions should share one object. */
export type FleetExemptions = Pick<ReadonlyMap<string, HostExemptions>, "get">;

export const NO_EXEMPTIONS: DirectedExemptions = { absolute: [], fallback: [] };

/** What an agent leaves open by default, to assume where its own report is not known. */
export const SSH_FALLBACK: HostExemptions = {
  inbound: {
    absolute: [],
    fallback: [{ protocol: Protocol.TCP, ports: [{ start: 22, end: 22 }] }],
  },
  outbound: NO_EXEMPTIONS,
};

/** The id of the rules for an absolute list. No rendered rule has it. */
const ABSOLUTE_RULE_ID = "always";

/** Returns the exemptions of one direction. */
export function directed(
  exemptions: HostExemptions | undefined,
  direction: RuleDirection,
): DirectedExemptions {
  return (
    exemptions?.[direction === RuleDirection.INBOUND ? "inbound" : "outbound"] ?? NO_EXEMPTIONS
  );
}

/** Returns a text that is equal for equal exemptions. */
export const exemptionsKey: (exemptions: DirectedExemptions) => string = memoize(
  ({ absolute, fallback }: DirectedExemptions) =>
    absolute.length + fallback.length === 0 ? "" : JSON.stringify([absolute, fallback]),
);

/**
 * Returns the rules to decide together with a host's own. `rules` must still include those for other
 * interfaces and those without peers, because they end a fallback too.
 */
export function exemptionRules(
  rules: readonly PolicyRule[],
  direction: RuleDirection,
  { absolute, fallback }: DirectedExemptions,
): PolicyRule[] {
  const first = { id: ABSOLUTE_RULE_ID, direction, tier: RuleTier.ADMIN, order: -1 };
  return [
    ...absolute.map(({ peer, ...traffic }) =>
      allowRule({ ...first, ...traffic }, peer === undefined ? EVERY_PREFIX : [peer]),
    ),
    ...(fallback.length === 0 ? [] : fallbackRules(rules, direction, fallback)).map((rule) =>
      "peerCidrs" in rule ? allowRule(rule, rule.peerCidrs) : rule,
    ),
  ];
}

/** Returns the list that a rule from `exemptionRules` stands for. Undefined for any other rule. */
export function exemptionListOf({
  id,
}: Pick<DecisionRule, "id">): keyof DirectedExemptions | undefined {
  if (id === ABSOLUTE_RULE_ID) return "absolute";
  return id === FALLBACK_RULE_ID ? "fallback" : undefined;
}

/** Returns the exemptions without the absolute lists. */
export function onlyFallbacks(exemptions: FleetExemptions): FleetExemptions {
  const reduced = memoize(({ inbound, outbound }: HostExemptions) => ({
    inbound: { ...inbound, absolute: [] },
    outbound: { ...outbound, absolute: [] },
  }));
  return {
    get: (id) => {
      const all = exemptions.get(id);
      return all && reduced(all);
    },
  };
}

function allowRule(
  { id, direction, tier, order, protocol, ports }: Omit<DecisionRule, "action">,
  cidrs: readonly string[],
): PolicyRule {
  return {
    id,
    authoredId: id,
    direction,
    action: RuleAction.ALLOW,
    tier,
    order,
    protocol,
    ports,
    peers: cidrs.map((cidr) => ({ cidr })),
    isOrdered: true,
    origin: undefined,
  };
}
