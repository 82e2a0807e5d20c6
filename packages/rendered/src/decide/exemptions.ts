/** The traffic that a host passes without a rule, as agents configure and report it. */
import { EVERY_PREFIX, packetCidr, parsePrefix } from "@ringwall/addresses";
import {
  formatProtocolPorts,
  Protocol,
  type ProtocolPorts,
  parseProtocolPorts,
  RuleAction,
  RuleDirection,
  RuleTier,
} from "@ringwall/wire";
import { isGrantRule } from "../rule-id.ts";
import type { BodyRule } from "./body-rules.ts";
import type { DecisionRule } from "./decide.ts";
import { isOldBaselineRule } from "./old-node-baseline.ts";
import { distinctPortRanges } from "./traffic-classes.ts";

/** An entry of a host's always-accept or always-send list. */
export interface ExemptTraffic extends ProtocolPorts {
  /** The canonical prefix of the other end. Absent for any address. */
  readonly peer?: string;
}

/** The id of the rules that `fallbackRules` returns. No rendered rule has it. */
export const FALLBACK_RULE_ID = "fallback";

/** Where a fallback stands among a policy's rules. */
const FALLBACK_POSITIONS = {
  inbound: { tier: RuleTier.DEFAULT, order: Number.MAX_SAFE_INTEGER },
  /** After the ordinary allow rules, which have order 0, and before `closed-in`, which has 1. */
  closedInbound: { tier: RuleTier.ORDINARY, order: 0.5 },
  outbound: { tier: RuleTier.ORDINARY, order: -1 },
};

/**
 * Parses what `parseProtocolPorts` does, optionally followed by `@` and an address or a prefix, as in
 * `tcp/22@10.0.0.0/24`. Returns a message that explains the problem if the text is invalid.
 */
export function parseExemptTraffic(text: string): ExemptTraffic | string {
  const [target = "", peer, ...more] = text.split("@").map((part) => part.trim());
  const traffic = parseProtocolPorts(target);
  if (typeof traffic === "string" || peer === undefined) return traffic;
  if (more.length > 0 || parsePrefix(peer) === undefined)
    return `"@" must be followed by one address or prefix, as in tcp/22@10.0.0.0/24`;
  return { ...traffic, peer: packetCidr(peer) };
}

/** Returns one text for each port range of an entry. `parseExemptTraffic` reads each. */
export function formatExemptTraffic({ peer, ...traffic }: ExemptTraffic): string[] {
  const suffix = peer === undefined ? "" : `@${peer}`;
  return formatProtocolPorts(traffic, "protocol-first").map((text) => text + suffix);
}

/**
 * Returns the inbound fallback ports that are still open: those that no inbound allow rule lists. A rule
 * for all ports lists none. A deny rule closes a port only to its own peers, so it does not count here.
 * Nor does a grant, which must not close a port to everybody else while it lasts.
 */
export function openFallback(
  rules: readonly DecisionRule[],
  fallback: readonly ProtocolPorts[],
): ProtocolPorts[] {
  const allowing = rules.filter(
    (rule) =>
      rule.direction === RuleDirection.INBOUND &&
      rule.action === RuleAction.ALLOW &&
      !isGrantRule(rule) &&
      !isOldBaselineRule(rule),
  );
  return fallback.flatMap((entry) => {
    const { protocol } = entry;
    const naming = allowing.filter((rule) => rule.protocol === protocol);
    const ports = distinctPortRanges([entry, ...naming], protocol).filter(
      ({ start }) => lists(entry, start) && !naming.some((rule) => lists(rule, start)),
    );
    return ports.length === 0 ? [] : [{ protocol, ports }];
  });
}

/**
 * Returns a host's fallback of one direction as rules, to be decided together with `rules`. The inbound
 * fallback comes after every rule, so any deny rule beats it. The outbound one comes after the admin
 * tier, because the ordinary tier ends in a denial of whatever it has not allowed.
 *
 * `closed-in` is no deny that anybody wrote, so it must not close the port. If `rules` have it, the
 * fallback comes just before it, behind copies of the later tiers' deny rules for these ports.
 */
export function fallbackRules<Rule extends DecisionRule>(
  rules: readonly Rule[],
  direction: RuleDirection,
  fallback: readonly ProtocolPorts[],
): (Rule | BodyRule)[] {
  const allow = (traffic: ProtocolPorts, position: keyof typeof FALLBACK_POSITIONS): BodyRule => ({
    id: FALLBACK_RULE_ID,
    direction,
    action: RuleAction.ALLOW,
    ...FALLBACK_POSITIONS[position],
    protocol: traffic.protocol,
    ports: traffic.ports,
    peerCidrs: EVERY_PREFIX,
  });
  if (direction !== RuleDirection.INBOUND) return fallback.map((each) => allow(each, "outbound"));
  const open = openFallback(rules, fallback);
  const denies = rules.filter(
    (rule) => rule.direction === direction && rule.action === RuleAction.DENY,
  );
  // `closed-in` is the only deny rule of the ordinary tier.
  if (!denies.some(({ tier }) => tier === RuleTier.ORDINARY))
    return open.map((each) => allow(each, "inbound"));
  const copies = denies
    .filter(({ tier }) => tier > RuleTier.ORDINARY)
    .flatMap((rule) =>
      open.flatMap((entry) => {
        const ports = coveredPorts(rule, entry);
        const { protocol } = entry;
        return ports.length === 0
          ? []
          : [{ ...rule, ...FALLBACK_POSITIONS.closedInbound, protocol, ports }];
      }),
    );
  return [...copies, ...open.map((each) => allow(each, "closedInbound"))];
}

/** Returns the ports of `entry` to which a rule applies. */
function coveredPorts(rule: ProtocolPorts, entry: ProtocolPorts): ProtocolPorts["ports"] {
  if (rule.protocol !== Protocol.ANY && rule.protocol !== entry.protocol) return [];
  if (rule.ports.length === 0) return entry.ports;
  return distinctPortRanges([entry, rule], entry.protocol).filter(
    ({ start }) => lists(entry, start) && lists(rule, start),
  );
}

function lists({ ports }: ProtocolPorts, port: number): boolean {
  return ports.some(({ start, end }) => start <= port && port <= end);
}
