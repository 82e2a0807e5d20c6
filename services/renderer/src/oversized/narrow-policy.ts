import { create } from "@bufbuild/protobuf";
import { type BodyRule, canonical, marshal, peerSet, rulesInOrder } from "@ringwall/rendered";
import {
  icmpTypesOfPorts,
  type OrderedRule,
  OrderedRuleSchema,
  Protocol,
  type ResolvedRule,
  ResolvedRuleSchema,
  RuleAction,
  RuleDirection,
  type WorkloadPolicy,
} from "@ringwall/wire";
import { addDenials, SizeBudget } from "./add-denials.ts";
import { MemberSets } from "./member-sets.ts";
import { narrowRules } from "./narrow-rules.ts";

const DIRECTIONS = [RuleDirection.INBOUND, RuleDirection.OUTBOUND];

/**
 * Removes from `last` whatever `wanted` does not allow: rules, ports, peers and route endpoints.
 * Then adds the denials of `wanted` that fit within the limits. The mode stays, and the result allows
 * no connection that `last` denies.
 */
export function narrowPolicy(last: WorkloadPolicy, wanted: WorkloadPolicy): WorkloadPolicy {
  const members = new MemberSets();
  const wantedRules = DIRECTIONS.map((direction) => rulesInOrder(wanted, direction));
  const rules = DIRECTIONS.flatMap((direction, at) =>
    narrowRules(rulesInOrder(last, direction), wantedRules[at] ?? [], members),
  );
  const routed = { ...last, outboundRoutes: narrowRoutes(last, wanted, members) };
  const narrowed = withRules(routed, rules);
  if (wanted.orderedRules.length === 0) return narrowed;
  const budget = new SizeBudget(rules, marshal(narrowed).length);
  return withRules(routed, addDenials(rules, wantedRules.flat(), budget));
}

function narrowRoutes(
  last: WorkloadPolicy,
  wanted: WorkloadPolicy,
  members: MemberSets,
): WorkloadPolicy["outboundRoutes"] {
  const routes = new Map(wanted.outboundRoutes.map((route) => [route.outbound, route]));
  return last.outboundRoutes.flatMap((route) => {
    const allowed = routes.get(route.outbound)?.splits.map(({ endpoints }) => endpoints);
    if (allowed === undefined) return [];
    const splits = route.splits.map((split) => ({
      ...split,
      endpoints: [...members.retain(split.endpoints, allowed)],
    }));
    return [{ ...route, splits }];
  });
}

/** Replaces a policy's rules. A rule stays in `inboundRules` as long as that list can express it. */
function withRules(policy: WorkloadPolicy, rules: readonly BodyRule[]): WorkloadPolicy {
  const plainIds = new Set(policy.inboundRules.map(({ ruleId }) => ruleId));
  const inboundRules: ResolvedRule[] = [];
  const orderedRules: OrderedRule[] = [];
  for (const { id, protocol, ports, peerCidrs, direction, action, tier, order } of rules) {
    const hasTypes = protocol === Protocol.ICMP && ports.length > 0;
    const match = create(ResolvedRuleSchema, {
      ruleId: id,
      protocol,
      ports: hasTypes ? [] : [...ports],
    });
    match.peerCidrs = peerSet(peerCidrs);
    if (plainIds.has(id) && action === RuleAction.ALLOW && !hasTypes) {
      inboundRules.push(match);
      continue;
    }
    const { icmpTypes, icmpv6Types } = icmpTypesOfPorts(hasTypes ? ports : []);
    const types = { icmpTypes: [...icmpTypes], icmpv6Types: [...icmpv6Types] };
    orderedRules.push(
      create(OrderedRuleSchema, { match, direction, action, tier, order, ...types }),
    );
  }
  return canonical({ ...policy, inboundRules, orderedRules });
}
