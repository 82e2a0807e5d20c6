import { create } from "@bufbuild/protobuf";
import {
  icmpTypesOfPorts,
  type OrderedRule,
  OrderedRuleSchema,
  Protocol,
  type ResolvedRule,
  ResolvedRuleSchema,
  RuleAction,
  type WorkloadPolicy,
} from "@ringwall/wire";
import { canonical } from "./canonical.ts";
import type { BodyRule } from "./decide/body-rules.ts";
import { isMarker, MARKER_PREFIXES } from "./markers.ts";
import { peerSet } from "./sets.ts";

/** Adds the markers of container projects and expired peers from `source` to a policy that has none. */
export function withMarkers(policy: WorkloadPolicy, source: WorkloadPolicy): WorkloadPolicy {
  const markers = source.inboundRules.filter(
    (rule) => isMarker(rule) && !rule.ruleId.startsWith(MARKER_PREFIXES.pods),
  );
  if (markers.length === 0) return policy;
  return canonical({ ...policy, inboundRules: [...policy.inboundRules, ...markers] });
}

/** Replaces a policy's rules. A rule stays in `inboundRules` as long as that list can express it. */
export function withRules(policy: WorkloadPolicy, rules: readonly BodyRule[]): WorkloadPolicy {
  const plainIds = new Set(policy.inboundRules.map(({ ruleId }) => ruleId));
  const inboundRules: ResolvedRule[] = [];
  const orderedRules: OrderedRule[] = [];
  for (const rule of rules) {
    const {
      id,
      protocol,
      ports,
      peerCidrs,
      direction,
      action,
      tier,
      order,
      expiresUnixS = 0,
    } = rule;
    const names = { interfaces: [...(rule.interfaces ?? [])], domains: [...(rule.domains ?? [])] };
    const hasTypes = protocol === Protocol.ICMP && ports.length > 0;
    const match = create(ResolvedRuleSchema, {
      ruleId: id,
      protocol,
      ports: hasTypes ? [] : [...ports],
    });
    match.peerCidrs = peerSet(peerCidrs);
    if (
      plainIds.has(id) &&
      action === RuleAction.ALLOW &&
      !hasTypes &&
      expiresUnixS === 0 &&
      names.interfaces.length === 0
    ) {
      inboundRules.push(match);
      continue;
    }
    const { icmpTypes, icmpv6Types } = icmpTypesOfPorts(hasTypes ? ports : []);
    const types = { icmpTypes: [...icmpTypes], icmpv6Types: [...icmpv6Types] };
    orderedRules.push(
      create(OrderedRuleSchema, {
        match,
        direction,
        action,
        tier,
        order,
        expiresUnixS,
        ...types,
        ...names,
      }),
    );
  }
  return canonical({ ...policy, inboundRules, orderedRules });
}
