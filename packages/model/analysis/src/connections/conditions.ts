/**
 * Rules that match only under a condition: the interface of an inbound connection, or the name of an
 * outbound one. Both kinds only allow, so a condition never takes access away. As a condition, a
 * wildcard pattern stands for the interfaces or names in it that no narrower pattern matches.
 */
import { matchesDomain, matchesInterface, normalizeDomain } from "@ringwall/addresses";
import type { Configuration, PolicyRule, PortRange } from "@ringwall/policy";
import type { DecisionRule } from "@ringwall/rendered/decide";
import { memoize, RuleDirection } from "@ringwall/wire";
import { type BitSet, EMPTY } from "./bit-set.ts";
import type { Grant } from "./grants.ts";
import { type PortsByPeers, portsKey, subtractGrants, sweepPorts } from "./sweep-ports.ts";

/** The condition that every pattern matches. It shows all that the rules can allow. */
export const ANY_PATTERN = "*";

type Conditional = Pick<DecisionRule, "interfaces" | "domains">;

/** Connections that belong to a result only for some interfaces or names, or for all but some. */
export interface ConditionalPart {
  readonly peers: BitSet;
  readonly ports: readonly PortRange[];
  readonly only?: readonly string[];
  readonly except?: readonly string[];
}

/** True if a rule has `interfaces`. */
export function hasInterfaceRules({ rulesets }: Configuration): boolean {
  return rulesets.some(({ rules }) => rules?.some(({ interfaces }) => interfaces !== undefined));
}

/** True if a rule has a `domain` among its peers. */
export function hasDomainRules({ rulesets }: Configuration): boolean {
  return rulesets.some(({ outbound }) =>
    outbound?.some(({ peers }) => peers.some(({ domain }) => domain !== undefined)),
  );
}

/** Returns the distinct domain patterns in a configuration's rules, normalized and sorted. */
export function domainsOf({ rulesets }: Pick<Configuration, "rulesets">): string[] {
  const peers = rulesets.flatMap(({ outbound = [] }) => outbound.flatMap((rule) => rule.peers));
  return [...new Set(peers.flatMap(({ domain }) => domain ?? []).map(normalizeDomain))].sort();
}

/** True if a rule's domain matches a normalized name. */
export function hasRuleForName(configuration: Configuration, name: string): boolean {
  return matchesCondition({ domains: domainsOf(configuration) }, name);
}

/** Returns the distinct patterns of some rules of one direction, sorted. */
export function patternsOf(rules: readonly Conditional[]): string[] {
  return [...new Set(rules.flatMap((rule) => rule.interfaces ?? rule.domains ?? []))].sort();
}

/** True if one of a rule's `interfaces` or `domains` matches a condition. */
export function matchesCondition(
  { interfaces, domains }: Conditional,
  condition: string | undefined,
): boolean {
  if (condition === undefined) return false;
  const matches = interfaces === undefined ? matchesDomain : matchesInterface;
  return (interfaces ?? domains ?? []).some(
    (pattern) => condition === ANY_PATTERN || matches(pattern, condition),
  );
}

const withoutInterfaces = memoize(({ interfaces, ...rule }: PolicyRule): PolicyRule => rule);

/** Returns the rules as they apply on an interface. Those for other interfaces are left out. */
export function onInterface(rules: readonly PolicyRule[], name: string | undefined): PolicyRule[] {
  return rules
    .filter((rule) => rule.interfaces === undefined || matchesCondition(rule, name))
    .map((rule) => (rule.interfaces === undefined ? rule : withoutInterfaces(rule)));
}

/**
 * Computes a result without a condition and for each pattern, and returns disjoint parts that say
 * under which conditions they belong to it.
 */
export function splitByCondition(
  direction: RuleDirection,
  patterns: readonly string[],
  resultFor: (condition: string | undefined) => PortsByPeers,
): ConditionalPart[] {
  if (patterns.length === 0)
    return Array.from(resultFor(undefined), ([peers, ports]) => ({ peers, ports }));
  const distinct = new Map<string, Region>();
  for (const condition of [undefined, ...patterns]) {
    const result = resultFor(condition);
    const key = Array.from(result, portsKey).join("\n");
    distinct.set(key, {
      result,
      conditions: [...(distinct.get(key)?.conditions ?? []), condition],
    });
  }
  const matches = direction === RuleDirection.INBOUND ? matchesInterface : matchesDomain;
  return [...distinct.values()].reduce(refine, []).flatMap(({ result, conditions }) => {
    const inside = new Set(conditions);
    const only = inside.has(undefined) ? undefined : patterns.filter((each) => inside.has(each));
    const except = patterns.filter(
      (each) => !inside.has(each) && (only?.some((outer) => matches(outer, each)) ?? true),
    );
    const limits = { ...(only && { only }), ...(except.length > 0 && { except }) };
    return Array.from(result, ([peers, ports]) => ({ peers, ports, ...limits }));
  });
}

/** Returns a key that is equal for equal parts. */
export function partKey({ peers, ports, only = [], except = [] }: ConditionalPart): string {
  return `${portsKey([peers, ports])} ${only.join()} ${except.join()}`;
}

/** Connections that are in the result under the same conditions. */
interface Region {
  readonly result: PortsByPeers;
  readonly conditions: readonly (string | undefined)[];
}

/** Partition refinement: adds a region to disjoint ones, and splits those that it overlaps. */
function refine(regions: readonly Region[], next: Region): Region[] {
  const added = grantsOf(next);
  const split = regions.flatMap((region) => {
    const own = grantsOf(region);
    const common = sweepPorts([own, added], ([one = EMPTY, other = EMPTY]) => one & other);
    return [
      { ...region, result: subtractGrants(own, added) },
      { result: common, conditions: [...region.conditions, ...next.conditions] },
    ];
  });
  const rest = { ...next, result: subtractGrants(added, regions.flatMap(grantsOf)) };
  return [...split, rest].filter(({ result }) => result.size > 0);
}

function grantsOf({ result }: Region): Grant[] {
  return [...result].flatMap(([peers, ports]) => ports.map((range) => ({ ...range, peers })));
}
