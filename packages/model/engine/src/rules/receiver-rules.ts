/** Turns what receivers deny a masqueraded guest into rules of the receiver tier. */

import { hash } from "node:crypto";
import { type DeniedTraffic, denialAt, deniedTraffic, type PolicyRule } from "@ringwall/policy";
import { icmpTypesOfPorts, Protocol, RuleAction, RuleDirection, RuleTier } from "@ringwall/wire";
import { getOrInsert } from "../store/get-or-insert.ts";
import type { CompiledRule } from "./ruleset.ts";

/** A port of a host that leads to a container. */
export interface Socket {
  readonly protocol: Protocol;
  readonly hostPort: number;
  readonly port: number;
}

/** Addresses of one IP version at which the same rules decide the same ports. */
export interface Target {
  /** `rulesUpToDenials` of the receivers. */
  readonly rules: readonly PolicyRule[];
  readonly version: 4 | 6;
  /** Set if the receivers are containers, and the addresses those of their hosts. */
  readonly through: Socket | undefined;
  /** The receivers' ports that lead to enforced containers. Of a host's rules, only the admin tier decides them. */
  readonly published: readonly Socket[];
  /** Host prefixes. */
  readonly addresses: string[];
}

/** A rule whose peers are not interned yet. */
export interface ReceiverRule {
  readonly rule: Omit<CompiledRule, "source">;
  readonly addresses: ReadonlySet<string>;
}

/** A pass rule skips the rest of the tier, so it is an exception from the later rules alone. */
const ORDERS = { ownSite: 0, ports: 1, exception: 2, rest: 3 } as const;

const HASH_DIGITS = 12;

/** `matching` has the `rulesForSender` of each target. */
export function receiverRules(
  targets: readonly Target[],
  matching: (target: Target) => readonly PolicyRule[],
): ReceiverRule[] {
  const byId = new Map<string, ReceiverRule & { readonly addresses: Set<string> }>();
  for (const target of targets) {
    for (const denied of deniedAt(target, matching(target))) {
      const rule = ruleFor(denied);
      const key = `${rule.authored}/${rule.protocol}`;
      const { addresses } = getOrInsert(byId, key, () => ({ rule, addresses: new Set<string>() }));
      for (const address of target.addresses) addresses.add(address);
    }
  }
  return [...byId.values()];
}

/** Returns the rule that spares the guest's own site, where receivers see the guest's address. */
export function ownSiteRule(addresses: ReadonlySet<string>): ReceiverRule {
  const traffic = { protocol: Protocol.ANY, ports: [] };
  return { rule: compile("receiver-site", traffic, RuleAction.PASS, ORDERS.ownSite), addresses };
}

function deniedAt({ through, published }: Target, rules: readonly PolicyRule[]): DeniedTraffic[] {
  const [first] = rules;
  if (first === undefined) return [];
  const portsOf = ({ hostPort }: Socket) => [{ start: hostPort, end: hostPort }];
  if (through !== undefined) {
    const rule = denialAt(rules, through.protocol, through.port);
    return rule ? [{ rule, protocol: through.protocol, ports: portsOf(through) }] : [];
  }
  const left = published.map((socket) => ({
    ...first,
    action: RuleAction.ALLOW,
    tier: RuleTier.ORDINARY,
    protocol: socket.protocol,
    ports: portsOf(socket),
  }));
  return deniedTraffic([...rules, ...left]);
}

function ruleFor(denied: DeniedTraffic): ReceiverRule["rule"] {
  const { rule, protocol, ports } = denied;
  const text = ports.map(({ start, end }) => `${start}-${end}`).join();
  const suffix = hash("sha256", text, "hex").slice(0, HASH_DIGITS);
  if (rule === undefined)
    return compile(`receiver-except:${suffix}`, denied, RuleAction.PASS, ORDERS.exception);
  const order = protocol === Protocol.ANY ? ORDERS.rest : ORDERS.ports;
  return compile(`receiver:${rule.authoredId}:${suffix}`, denied, RuleAction.DENY, order);
}

function compile(
  authored: string,
  { protocol, ports }: Omit<DeniedTraffic, "rule">,
  action: RuleAction,
  order: number,
): ReceiverRule["rule"] {
  const isIcmp = protocol === Protocol.ICMP;
  return {
    authored,
    protocol,
    ports: isIcmp ? [] : ports,
    ordering: {
      direction: RuleDirection.OUTBOUND,
      action,
      tier: RuleTier.RECEIVER,
      order,
      interfaces: [],
      domains: [],
      ...icmpTypesOfPorts(isIcmp ? ports : []),
    },
    isQuarantine: false,
    writtenWith: "",
    encoded: undefined,
  };
}
