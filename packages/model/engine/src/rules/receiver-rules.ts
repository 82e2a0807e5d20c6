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

/** The time up to a deadline of the receivers' rules. The last period has no end. */
interface Period {
  readonly index: number;
  /** 0 for the last. */
  readonly untilUnixS: number;
}

/** A pass rule skips the rest of the tier, so it is an exception from the later rules alone. */
const ORDERS = { ownSite: 0, ports: 1, exception: 2, rest: 3, endOfPeriod: 4 } as const;

const ALWAYS: Period = { index: 0, untilUnixS: 0 };
const EVERYTHING = { protocol: Protocol.ANY, ports: [] };
const HASH_DIGITS = 12;

/**
 * `matching` returns the `rulesForSender` of each target. What those deny changes at each of their deadlines, so each
 * period has its own rules. They expire with it, and so does a pass rule that skips those of the later periods.
 */
export function receiverRules(
  targets: readonly Target[],
  matching: (target: Target) => readonly PolicyRule[],
): ReceiverRule[] {
  const matched = targets.map((target) => ({ target, rules: matching(target) }));
  const byId = new Map<string, ReceiverRule & { readonly addresses: Set<string> }>();
  const deniedLater = new Set<string>();
  for (const period of periodsOf(matched.map(({ rules }) => rules)).reverse()) {
    const { index, untilUnixS } = period;
    if (deniedLater.size > 0) {
      const id = `receiver-until:${untilUnixS}:${index}`;
      const rule = compile(id, EVERYTHING, RuleAction.PASS, ORDERS.endOfPeriod, period);
      byId.set(id, { rule, addresses: new Set(deniedLater) });
    }
    const lasts = ({ expiresUnixS }: PolicyRule) =>
      expiresUnixS === undefined || (untilUnixS > 0 && expiresUnixS >= untilUnixS);
    for (const { target, rules } of matched) {
      for (const denied of deniedAt(target, rules.filter(lasts))) {
        const rule = ruleFor(denied, period);
        const key = `${rule.authored}/${rule.protocol}`;
        const { addresses } = getOrInsert(byId, key, () => ({
          rule,
          addresses: new Set<string>(),
        }));
        for (const address of target.addresses) addresses.add(address);
        if (index > 0 && denied.rule) for (const each of target.addresses) deniedLater.add(each);
      }
    }
  }
  return [...byId.values()];
}

/** Returns the rule that spares the guest's own site, where receivers see the guest's address. */
export function ownSiteRule(addresses: ReadonlySet<string>): ReceiverRule {
  const rule = compile("receiver-site", EVERYTHING, RuleAction.PASS, ORDERS.ownSite, ALWAYS);
  return { rule, addresses };
}

/** A rule after the last denial of its list changes nothing, so its deadline starts no period. */
function periodsOf(lists: readonly (readonly PolicyRule[])[]): Period[] {
  const deadlines = lists
    .flatMap((rules) => rules.slice(0, rules.findLastIndex(isDenial) + 1))
    .flatMap(({ expiresUnixS }) => expiresUnixS ?? []);
  const ends = [...new Set(deadlines)].sort((a, b) => a - b);
  return [...ends, 0].map((untilUnixS, index) => ({ index, untilUnixS }));
}

function isDenial({ action }: PolicyRule): boolean {
  return action === RuleAction.DENY;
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

function ruleFor(denied: DeniedTraffic, period: Period): ReceiverRule["rule"] {
  const { rule, protocol, ports } = denied;
  const text = ports.map(({ start, end }) => `${start}-${end}`).join();
  const { index, untilUnixS } = period;
  const when = index + untilUnixS === 0 ? "" : `@${index}:${untilUnixS}`;
  const suffix = hash("sha256", text + when, "hex").slice(0, HASH_DIGITS);
  if (rule === undefined)
    return compile(`receiver-except:${suffix}`, denied, RuleAction.PASS, ORDERS.exception, period);
  const order = protocol === Protocol.ANY ? ORDERS.rest : ORDERS.ports;
  return compile(`receiver:${rule.authoredId}:${suffix}`, denied, RuleAction.DENY, order, period);
}

function compile(
  authored: string,
  { protocol, ports }: Omit<DeniedTraffic, "rule">,
  action: RuleAction,
  order: number,
  { index, untilUnixS }: Period,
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
      order: ORDERS.endOfPeriod * index + order,
      expiresUnixS: untilUnixS,
      interfaces: [],
      domains: [],
      ...icmpTypesOfPorts(isIcmp ? ports : []),
    },
    isQuarantine: false,
    writtenWith: "",
    encoded: undefined,
  };
}
