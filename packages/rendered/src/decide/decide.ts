import { matchesDomain, matchesInterface } from "@ringwall/addresses";
import { compareBytes } from "@ringwall/byte-order";
import { Protocol, type ProtocolPorts, RuleAction, RuleDirection, RuleTier } from "@ringwall/wire";

/** A rule without its peers, which each caller represents in its own way. */
export interface DecisionRule extends ProtocolPorts {
  readonly id: string;
  readonly direction: RuleDirection;
  readonly action: RuleAction;
  readonly tier: RuleTier;
  readonly order: number;
  /** Patterns of the interfaces to which an inbound allow rule is limited. Never empty. */
  readonly interfaces?: readonly string[];
  /** Patterns of the names that are further peers of an outbound allow rule. Never empty. */
  readonly domains?: readonly string[];
  /** Unix time from which the rule matches nothing. `decide` knows no time, and ignores it. */
  readonly expiresUnixS?: number;
}

/** The kind of connection to evaluate. */
export interface Traffic {
  readonly direction: RuleDirection;
  /** `Protocol.ANY` stands for a protocol that no rule names: only `any` rules apply to it. */
  readonly protocol: Protocol;
  /** Destination port, the `icmpPort` of an ICMP type, or 0 for other protocols. */
  readonly port: number;
  /** The interface on which it arrives. Without one, no rule with `interfaces` applies. */
  readonly interface?: string;
}

/** The result of `decide`. Sets of peers are bit sets. */
export interface Decision<Rule> {
  /** Peers that a rule or the default allows. All others are denied. */
  readonly allowed: bigint;
  /** Peers that no rule decided. Inbound they are denied, outbound they are allowed. */
  readonly byDefault: bigint;
  /** The rules that took effect, in order, with the peers that each allowed, denied or passed. */
  readonly steps: readonly { readonly rule: Rule; readonly peers: bigint }[];
}

/** The result of `decideOne`. */
export interface PeerDecision<Rule> {
  readonly allowed: boolean;
  /** The allow or deny rule that decided; undefined if the default did. */
  readonly rule: Rule | undefined;
  /** The pass rules that matched before that, in order. */
  readonly passedBy: readonly Rule[];
}

/** Compares rules by evaluation order: tier, order, deny before pass before allow, then id. */
export function compareRules(
  a: Pick<DecisionRule, "id" | "action" | "tier" | "order">,
  b: Pick<DecisionRule, "id" | "action" | "tier" | "order">,
): number {
  return (
    tierRank(a.tier) - tierRank(b.tier) ||
    a.order - b.order ||
    actionRank(a.action) - actionRank(b.action) ||
    compareBytes(a.id, b.id)
  );
}

function tierRank(tier: RuleTier): number {
  return tier === RuleTier.RECEIVER ? 0 : tier;
}

function actionRank(action: RuleAction): number {
  if (action === RuleAction.ALLOW) return 2;
  return action === RuleAction.PASS ? 1 : 0;
}

/** True if a rule covers the direction, interface, protocol and port, for any peer. */
export function appliesTo(rule: DecisionRule, traffic: Traffic): boolean {
  const { direction, protocol, port } = traffic;
  if (rule.direction !== direction || !coversInterface(rule, traffic.interface)) return false;
  return coversPort(rule, protocol, port);
}

/** True if a rule or an exemption covers a port. Without ports, it covers all of its protocol. */
export function coversPort(rule: ProtocolPorts, protocol: Protocol, port: number): boolean {
  if (rule.protocol === Protocol.ANY) return true;
  return (
    rule.protocol === protocol &&
    (rule.ports.length === 0 || rule.ports.some(({ start, end }) => start <= port && port <= end))
  );
}

function coversInterface({ interfaces }: DecisionRule, name: string | undefined): boolean {
  if (interfaces === undefined) return true;
  return name !== undefined && interfaces.some((pattern) => matchesInterface(pattern, name));
}

/** True if one of a destination's normalized names is among a rule's `domains`. */
export function hasDomain(
  { domains }: Pick<DecisionRule, "domains">,
  names: readonly string[],
): boolean {
  return domains?.some((pattern) => names.some((name) => matchesDomain(pattern, name))) ?? false;
}

/**
 * Evaluates one workload's rules for many peers at once. For each peer, the first allow or deny rule
 * that matches decides, and a pass rule skips the rest of its tier. Without a match, inbound is
 * denied and outbound is allowed. The enforcement mode and the host's exemptions are not considered.
 *
 * @param rules Rules of either direction, in any order. Sorted input is faster.
 * @param peers The peers to evaluate, as a bit set. The caller chooses what a bit stands for.
 * @param peersOf Returns the bit set of a rule's peers. Called only for rules that apply.
 */
export function decide<Rule extends DecisionRule>(
  rules: readonly Rule[],
  traffic: Traffic,
  peers: bigint,
  peersOf: (rule: Rule) => bigint,
): Decision<Rule> {
  const steps: { rule: Rule; peers: bigint }[] = [];
  let allowed = 0n;
  let pending = peers;
  let passed = 0n;
  let tier: RuleTier | undefined;
  for (const rule of rules.filter((each) => appliesTo(each, traffic)).sort(compareRules)) {
    if (rule.tier !== tier) {
      tier = rule.tier;
      pending |= passed;
      passed = 0n;
    }
    const matched = pending === 0n ? 0n : pending & peersOf(rule);
    if (matched === 0n) continue;
    pending ^= matched;
    if (rule.action === RuleAction.ALLOW) allowed |= matched;
    else if (rule.action === RuleAction.PASS) passed |= matched;
    steps.push({ rule, peers: matched });
  }
  const byDefault = pending | passed;
  if (traffic.direction === RuleDirection.OUTBOUND) allowed |= byDefault;
  return { allowed, byDefault, steps };
}

/** Runs `decide` for a single peer. `hasPeer` returns true if a rule's peers include it. */
export function decideOne<Rule extends DecisionRule>(
  rules: readonly Rule[],
  traffic: Traffic,
  hasPeer: (rule: Rule) => boolean,
): PeerDecision<Rule> {
  const { allowed, steps } = decide(rules, traffic, 1n, (rule) => (hasPeer(rule) ? 1n : 0n));
  const matched = steps.map((step) => step.rule);
  return {
    allowed: allowed !== 0n,
    rule: matched.find((rule) => rule.action !== RuleAction.PASS),
    passedBy: matched.filter((rule) => rule.action === RuleAction.PASS),
  };
}
