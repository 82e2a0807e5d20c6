import { matchesInterface } from "@ringwall/addresses";
import { type BodyRule, hasDomain } from "@ringwall/rendered";
import { Protocol, RuleAction, RuleDirection } from "@ringwall/wire";
import type { MemberSets } from "./member-sets.ts";

type Ports = BodyRule["ports"];
type Interfaces = BodyRule["interfaces"];

/**
 * Removes the rules, ports, peers, interfaces and time that `wanted` no longer allows or passes. Deny rules
 * stay, because removing anything from one could open a connection. Both lists and the result hold
 * the rules of one direction, in evaluation order.
 */
export function narrowRules(
  last: readonly BodyRule[],
  wanted: readonly BodyRule[],
  members: MemberSets,
): BodyRule[] {
  const successors = new Map(wanted.map((rule) => [rule.id, rule]));
  const allowing = wanted.filter(({ action }) => action === RuleAction.ALLOW);
  const deniesNothing = wanted.every(({ action }) => action !== RuleAction.DENY);
  const kept: BodyRule[] = [];
  // A pass rule stays whole if it skips an allow rule, which would otherwise open a connection, or
  // a deny rule that is no longer wanted, which would otherwise close one for no reason.
  const tiersToSkip = new Set<BodyRule["tier"]>();
  for (const rule of last.toReversed()) {
    const successor = successors.get(rule.id);
    let narrowed: BodyRule | undefined = rule;
    if (rule.action === RuleAction.DENY) {
      if (successor?.action !== RuleAction.DENY) tiersToSkip.add(rule.tier);
    } else if (rule.action === RuleAction.PASS) {
      if (!tiersToSkip.has(rule.tier)) narrowed = narrowRule(rule, successor, [], members);
    } else {
      const isAllowedByDefault = rule.direction === RuleDirection.OUTBOUND && deniesNothing;
      if (!isAllowedByDefault) narrowed = narrowRule(rule, successor, allowing, members);
      if (narrowed !== undefined) tiersToSkip.add(rule.tier);
    }
    if (narrowed !== undefined) kept.push(narrowed);
  }
  return kept.reverse();
}

/** A rule whose id is gone may have been renamed, so `others` that cover its ports stand in for it. */
function narrowRule(
  rule: BodyRule,
  successor: BodyRule | undefined,
  others: readonly BodyRule[],
  members: MemberSets,
): BodyRule | undefined {
  if (successor?.action === RuleAction.DENY) return undefined;
  const ports = successor === undefined ? rule.ports : commonPorts(rule.ports, successor.ports);
  const allowing =
    successor === undefined ? others.filter((other) => standsIn(other, rule)) : [successor];
  if (ports === undefined || allowing.length === 0) return undefined;
  const interfaces = commonInterfaces(rule.interfaces, successor?.interfaces);
  // A pass rule cannot be limited to interfaces.
  if (interfaces && (interfaces.length === 0 || rule.action === RuleAction.PASS)) return undefined;
  const { domains: lastDomains = [], ...rest } = rule;
  const domains = lastDomains.filter((name) => allowing.some((other) => hasDomain(other, [name])));
  const allowed = allowing.map(({ peerCidrs }) => peerCidrs);
  const end = Math.min(endOf(rule), endOf(successor ?? rule));
  return {
    ...rest,
    ...(Number.isFinite(end) && { expiresUnixS: end }),
    ports,
    peerCidrs: members.retain(rule.peerCidrs, allowed),
    ...(interfaces && { interfaces }),
    ...(domains.length > 0 && { domains }),
  };
}

function standsIn(other: BodyRule, rule: BodyRule): boolean {
  return covers(other, rule) && endOf(other) >= endOf(rule);
}

/** Returns a rule's deadline, which is infinite if it has none. */
export function endOf({ expiresUnixS = Number.POSITIVE_INFINITY }: BodyRule): number {
  return expiresUnixS;
}

/** Undefined means every interface, and an empty list means none. */
function commonInterfaces(last: Interfaces, wanted: Interfaces): Interfaces {
  if (last === undefined || wanted === undefined) return last ?? wanted;
  return [...last, ...wanted].filter(
    (name) => hasInterface(last, name) && hasInterface(wanted, name),
  );
}

function hasInterface(patterns: readonly string[], name: string): boolean {
  return patterns.some((pattern) => matchesInterface(pattern, name));
}

/** True if `outer` has the protocol, every port and every interface of `inner`. */
export function covers(outer: BodyRule, inner: BodyRule): boolean {
  const { interfaces } = outer;
  if (interfaces && !inner.interfaces?.every((name) => hasInterface(interfaces, name)))
    return false;
  if (outer.protocol === Protocol.ANY) return true;
  if (outer.protocol !== inner.protocol) return false;
  if (outer.ports.length === 0) return true;
  return inner.ports.length > 0 && inner.ports.every((range) => isWithin(range, outer.ports));
}

function isWithin({ start, end }: Ports[number], ranges: Ports): boolean {
  return ranges.some((other) => other.start <= start && end <= other.end);
}

/** An empty list means every port, so lists with no port in common return undefined. */
function commonPorts(last: Ports, wanted: Ports): Ports | undefined {
  if (wanted.length === 0) return last;
  if (last.length === 0) return wanted;
  const common = last.flatMap((range) =>
    isWithin(range, wanted)
      ? [range]
      : wanted
          .map(({ start, end }) => ({
            start: Math.max(start, range.start),
            end: Math.min(end, range.end),
          }))
          .filter(({ start, end }) => start <= end),
  );
  return common.length === 0 ? undefined : common;
}
