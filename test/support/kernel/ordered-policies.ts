import { create } from "@bufbuild/protobuf";
import { type Canonical, canonical } from "@ringwall/rendered";
import {
  icmpTypesOfPorts,
  OrderedRuleSchema,
  Protocol,
  parseProtocolPorts,
  RuleAction,
  RuleDirection,
  RuleTier,
  type WorkloadPolicy,
} from "@ringwall/wire";

const DIRECTIONS = { in: RuleDirection.INBOUND, out: RuleDirection.OUTBOUND } as const;
const TIERS = {
  admin: RuleTier.ADMIN,
  ordinary: RuleTier.ORDINARY,
  baseline: RuleTier.BASELINE,
} as const;
const ACTIONS = { allow: RuleAction.ALLOW, deny: RuleAction.DENY, pass: RuleAction.PASS } as const;

/** Every IPv4 and IPv6 address. */
export const EVERYBODY = ["0.0.0.0/0", "::/0"];

/** Shorthand for an ordered rule. `traffic` is text such as `tcp/80`, `gre` or `any`. */
export type OrderedText = readonly [
  direction: keyof typeof DIRECTIONS,
  tier: keyof typeof TIERS,
  action: keyof typeof ACTIONS,
  traffic: string,
  peers: readonly string[],
  more?: {
    readonly interfaces?: string[];
    readonly domains?: string[];
    readonly expiresUnixS?: number;
  },
];

/** Adds ordered rules to a policy. Each has its position as its order and the id `oPOSITION`. */
export function withOrdered(
  policy: WorkloadPolicy,
  rules: readonly OrderedText[],
): Canonical<WorkloadPolicy> {
  const orderedRules = rules.map(([direction, tier, action, traffic, peers, more], position) => {
    const parsed = parseProtocolPorts(traffic);
    if (typeof parsed === "string") throw new Error(parsed);
    const { protocol } = parsed;
    const [ports, types] = protocol === Protocol.ICMP ? [[], parsed.ports] : [parsed.ports, []];
    const { icmpTypes, icmpv6Types } = icmpTypesOfPorts(types);
    return create(OrderedRuleSchema, {
      match: { ruleId: `o${position}`, protocol, ports: [...ports], peerCidrs: [...peers] },
      direction: DIRECTIONS[direction],
      tier: TIERS[tier],
      action: ACTIONS[action],
      order: position + 1,
      icmpTypes: [...icmpTypes],
      icmpv6Types: [...icmpv6Types],
      ...more,
    });
  });
  return canonical({ ...policy, orderedRules });
}
