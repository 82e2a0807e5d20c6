/** Finds rules that can never take effect, because an earlier rule matches all that they match. */
import type { AddressRange } from "@ringwall/addresses";
import type {
  AssembledConfiguration,
  Configuration,
  Finding,
  PolicyRule,
  RuleList,
  RulesetCompiler,
  RulesetSpec,
  SelectorSpec,
} from "@ringwall/policy";
import { ALL_PORTS, locateFindings, peerPrefixes, rulesetCompiler } from "@ringwall/policy";
import { compareRules, hasDomain } from "@ringwall/rendered/decide";
import { Protocol, RuleAction, RuleDirection, RuleTier } from "@ringwall/wire";
import { addressRanges, coversRanges, coversSelector, mergeRanges } from "./covering.ts";

/** A rule that never takes effect. */
export interface ShadowedRule {
  /** Index of the rule's ruleset in the configuration. */
  readonly ruleset: number;
  readonly list: RuleList;
  readonly position: number;
  /** Names the earlier rule and says what it does. */
  readonly reason: string;
}

/** An authored rule or a ruleset's closing rule, with one part for each protocol. */
interface WholeRule {
  readonly ruleset: RulesetSpec;
  readonly first: PolicyRule;
  readonly parts: readonly { readonly rule: PolicyRule; readonly ports: readonly AddressRange[] }[];
  readonly selectors: readonly SelectorSpec[];
  readonly addresses: readonly AddressRange[];
}

const EVERY_ADDRESS = addressRanges(["0.0.0.0/0", "::/0"]);

/**
 * Returns the rules that a single earlier rule shadows completely, for any set of workloads. It may
 * miss a rule, such as one that several rules shadow together, but every reported rule can be
 * disabled without effect. Ordinary rules have no order, so they never shadow each other.
 */
export function shadowedRules(configuration: Configuration): ShadowedRule[] {
  const { rulesets } = configuration;
  if (rulesets.every(({ tier }) => tier === undefined)) return [];
  const compiler = rulesetCompiler(configuration);
  const groupRanges = new Map<string, readonly AddressRange[]>();
  const all = rulesets.map((ruleset) => ({
    ruleset,
    rules: wholeRules(ruleset, compiler, groupRanges),
  }));
  const tiered = all.filter(({ ruleset }) => ruleset.tier !== undefined);
  const passes = tiered
    .flatMap(({ rules }) => rules.flatMap(({ parts }) => parts.map(({ rule }) => rule)))
    .filter(({ action }) => action === RuleAction.PASS);
  return all.flatMap(({ ruleset, rules }, index) => {
    const candidates = (ruleset.tier === "baseline" ? all : tiered)
      .filter((other) => coversSelector(other.ruleset.scope, ruleset.scope))
      .flatMap((other) => other.rules)
      .sort((a, b) => compareRules(a.first, b.first));
    return rules.flatMap((rule): ShadowedRule[] => {
      const { origin } = rule.first;
      const earlier = origin && candidates.find((other) => shadows(other, rule, passes));
      if (origin === undefined || earlier === undefined) return [];
      return [
        { ruleset: index, list: origin.list, position: origin.position, reason: reasonOf(earlier) },
      ];
    });
  });
}

/** Returns a warning, with file and line, for each shadowed rule. */
export function shadowFindings({ configuration, sources }: AssembledConfiguration): Finding[] {
  const findings = shadowedRules(configuration).map(
    ({ ruleset, list, position, reason }): Finding => ({
      path: `rulesets[${ruleset}].${list}[${position}]`,
      rule: "rule-shadowed",
      message: `this rule never takes effect: ${reason}`,
      warning: true,
    }),
  );
  return locateFindings(findings, sources);
}

function wholeRules(
  ruleset: RulesetSpec,
  compiler: RulesetCompiler,
  groupRanges: Map<string, readonly AddressRange[]>,
): WholeRule[] {
  const groups = Map.groupBy(compiler.compile(ruleset), (rule) => rule.origin ?? rule);
  return [...groups.values()].flatMap((rules) => {
    const [first] = rules;
    if (first === undefined) return [];
    const addresses = first.peers.flatMap((peer) => {
      const { addressGroup = "" } = peer;
      const ranges =
        groupRanges.get(addressGroup) ?? addressRanges(peerPrefixes(peer, compiler.addressGroups));
      if (addressGroup !== "") groupRanges.set(addressGroup, ranges);
      return ranges;
    });
    const parts = rules.map((rule) => {
      const spans = rule.ports.length === 0 ? [ALL_PORTS] : rule.ports;
      const ranges = spans.map(({ start, end }) => ({ first: BigInt(start), last: BigInt(end) }));
      return { rule, ports: mergeRanges(ranges) };
    });
    const selectors = first.peers.flatMap(({ workloads }) => (workloads ? [workloads] : []));
    return [{ ruleset, first, parts, selectors, addresses: mergeRanges(addresses) }];
  });
}

function shadows(earlier: WholeRule, later: WholeRule, passes: readonly PolicyRule[]): boolean {
  const [a, b] = [earlier.first, later.first];
  if (earlier === later || a.direction !== b.direction || a.tier > b.tier) return false;
  if (a.interfaces !== undefined) return false;
  if ((a.expiresUnixS ?? Infinity) < (b.expiresUnixS ?? Infinity)) return false;
  const isSameTier = a.tier === b.tier;
  if (isSameTier ? a.tier === RuleTier.ORDINARY : a.action === RuleAction.PASS) return false;
  const coversTraffic = later.parts.every(({ rule, ports }) =>
    earlier.parts.some(
      (part) =>
        (part.rule.protocol === Protocol.ANY ||
          (part.rule.protocol === rule.protocol && coversRanges(part.ports, ports))) &&
        compareRules(part.rule, rule) < 0,
    ),
  );
  if (!coversTraffic || !coversPeers(earlier, later)) return false;
  // A pass rule could lead a connection around the earlier rule and into the later tier.
  return isSameTier || !passes.some((pass) => mayBypass(pass, a, later));
}

function coversPeers(earlier: WholeRule, later: WholeRule): boolean {
  const { domains = [] } = later.first;
  if (later.addresses.length + later.selectors.length + domains.length === 0) return false;
  if (coversRanges(earlier.addresses, EVERY_ADDRESS)) return true;
  if (!domains.every((pattern) => hasDomain(earlier.first, [pattern]))) return false;
  if (!coversRanges(earlier.addresses, later.addresses)) return false;
  if (later.selectors.length === 0) return true;
  // Deny and pass rules also match expired workloads, which an allow rule drops.
  const [a, b] = [earlier.first.action, later.first.action];
  if (a === RuleAction.ALLOW && b !== RuleAction.ALLOW) return false;
  return later.selectors.every((inner) =>
    earlier.selectors.some((outer) => coversSelector(outer, inner)),
  );
}

function mayBypass(pass: PolicyRule, earlier: PolicyRule, later: WholeRule): boolean {
  const protocols = later.parts.map(({ rule }) => rule.protocol);
  return (
    pass.direction === earlier.direction &&
    pass.tier === earlier.tier &&
    pass.order <= earlier.order &&
    (pass.protocol === Protocol.ANY ||
      protocols.some((each) => each === pass.protocol || each === Protocol.ANY))
  );
}

function reasonOf({ ruleset, first: { origin, direction } }: WholeRule): string {
  if (origin === undefined) {
    const way = direction === RuleDirection.INBOUND ? "inbound" : "outbound";
    return `ruleset "${ruleset.name}" closes ${way} traffic of these workloads before the baseline tier`;
  }
  const { rule, list, position } = origin;
  const verb = { allow: "allows", deny: "denies", pass: "passes" }[rule.action ?? "allow"];
  return `${ruleset.name}/${rule.name ?? `${list}[${position}]`} comes first and ${verb} everything that it matches`;
}
