import { compareBytes } from "@ringwall/byte-order";
import type {
  CompileContext,
  EntryPorts,
  PolicyRule,
  PortSpan,
  RulesetSpec,
} from "@ringwall/policy";
import { CLOSED_IN, compileRuleset, isQuarantineRule } from "@ringwall/policy";
import { type Ordering, ruleId } from "@ringwall/rendered";
import {
  type IcmpTypes,
  icmpTypesOfPorts,
  Protocol,
  RuleAction,
  RuleDirection,
} from "@ringwall/wire";
import type { PeerSources, Reach } from "../peers/peer-sources.ts";

const NO_NAMES: readonly string[] = [];
const NO_RULES: readonly PolicyRule[] = [];
const NO_TYPES: IcmpTypes = { icmpTypes: [], icmpv6Types: [] };

/** A rule compiled for one protocol. Its peers are resolved separately, through `source`. */
export interface CompiledRule {
  /** The rendered id without its protocol suffix. */
  readonly authored: string;
  readonly protocol: Protocol;
  /** Sorted and deduplicated. Empty means every port. */
  readonly ports: readonly PortSpan[];
  /** Undefined for a rule that belongs in `inbound_rules`. */
  readonly ordering: Ordering | undefined;
  /** True for a quarantine's rule, which counts towards no limit. */
  readonly isQuarantine: boolean;
  /** Id of the rule's peer source, which is also the id of its peer set. */
  readonly source: number;
  /** Digest of the peer set when the rule was last written to a BodyManifest. */
  writtenWith: string;
  /** Cached encoding with those peers, set once the rule has been written twice with them. */
  encoded: Uint8Array | undefined;
}

/** The rules of one ruleset. */
interface CompiledRules {
  /** In authored order, without `closed-in`. */
  readonly rules: readonly CompiledRule[];
  /** True if the ruleset denies the inbound connections that no ordinary rule allows. */
  readonly closesInbound: boolean;
  /**
   * The `closed-in` rule, if this ruleset has rules that would follow it. Only such rulesets hold
   * it, so that a configuration without a baseline tier pays nothing for it.
   */
  readonly closedIn: CompiledRule | undefined;
  /** What the ruleset contributes to `rulesUpToDenials`. */
  readonly tiered: readonly PolicyRule[];
}

/** A compiled ruleset. Immutable: an edit creates a new one. */
export interface Ruleset extends CompiledRules {
  readonly index: number;
  readonly spec: RulesetSpec;
  /** Id of the scope selector. */
  readonly scope: number;
}

/** The shared state needed to compile rules. */
export interface CompileDeps extends CompileContext {
  readonly sources: PeerSources;
  readonly ports: Map<string, readonly EntryPorts[]>;
  /** False while no address counts in outbound rules only. Both directions then share sources. */
  hasOutboundOnly: boolean;
}

/** Returns a rule's id in the rendered policy. */
export function renderedRuleId({
  authored,
  protocol,
}: Pick<CompiledRule, "authored" | "protocol">): string {
  return ruleId(authored, protocol);
}

/** Compiles a ruleset, taking a reference to each peer source. A disabled ruleset has no rules. */
export function compileRules(spec: RulesetSpec, deps: CompileDeps): CompiledRules {
  const all = compileRuleset(spec, deps);
  const own = all.filter((rule) => rule !== CLOSED_IN);
  const followsClosedIn = own.some(
    (rule) => rule.direction === RuleDirection.INBOUND && rule.tier > CLOSED_IN.tier,
  );
  return {
    rules: own.map((rule) => compileRule(rule, spec, deps)),
    closesInbound: own.length < all.length,
    closedIn: followsClosedIn ? compileRule(CLOSED_IN, spec, deps) : undefined,
    tiered: spec.tier === undefined ? NO_RULES : own,
  };
}

function compileRule(rule: PolicyRule, spec: RulesetSpec, deps: CompileDeps): CompiledRule {
  const {
    id,
    authoredId,
    protocol,
    direction,
    action,
    tier,
    order,
    interfaces = NO_NAMES,
    domains = NO_NAMES,
    expiresUnixS = 0,
  } = rule;
  const hasTypes = protocol === Protocol.ICMP && rule.ports.length > 0;
  const types = hasTypes ? icmpTypesOfPorts(rule.ports) : NO_TYPES;
  return {
    authored: id.slice(0, id.indexOf(authoredId)) + authoredId,
    protocol,
    ports: hasTypes ? [] : rule.ports,
    ordering: rule.isOrdered
      ? { direction, action, tier, order, interfaces, domains, expiresUnixS, ...types }
      : undefined,
    isQuarantine: rule.origin !== undefined && isQuarantineRule(spec, rule.origin.rule),
    source: deps.sources.hold(rule.peers, reachOf(rule, deps)),
    writtenWith: "",
    encoded: undefined,
  };
}

function reachOf({ action, direction }: PolicyRule, { hasOutboundOnly }: CompileDeps): Reach {
  const isOutbound = hasOutboundOnly && direction === RuleDirection.OUTBOUND;
  // Neither expiry, revocation nor masquerading may lift a denial.
  if (action !== RuleAction.ALLOW) return isOutbound ? "all" : "expired";
  return isOutbound ? "routable" : "plain";
}

/**
 * Merges the rules of several rulesets, sorted by id in byte order. If two rules share an id, the
 * one whose ruleset name sorts last wins. `closed-in` is included only if a rule follows it.
 */
export function joinRules(rulesets: readonly Ruleset[]): readonly CompiledRule[] {
  const only = rulesets.length === 1 ? rulesets[0] : undefined;
  if (only?.rules.length === 1) return only.rules;
  const sorted = sortedRules(rulesets);
  if (sorted.every(isLastOfId)) return sorted;
  const byName = rulesets.toSorted((a, b) => compareBytes(a.spec.name, b.spec.name));
  return sortedRules(byName).filter(isLastOfId);
}

function sortedRules(rulesets: readonly Ruleset[]): CompiledRule[] {
  const rules: CompiledRule[] = [];
  let closedIn: CompiledRule | undefined;
  for (const ruleset of rulesets) {
    for (const rule of ruleset.rules) rules.push(rule);
    closedIn ??= ruleset.closedIn;
  }
  if (closedIn !== undefined && rulesets.some((each) => each.closesInbound)) rules.push(closedIn);
  return rules.sort(compareRules);
}

/** Byte order of the rendered ids. */
function compareRules(a: CompiledRule, b: CompiledRule): number {
  const order = a.authored.length === b.authored.length ? compareBytes(a.authored, b.authored) : 0;
  return order || compareBytes(renderedRuleId(a), renderedRuleId(b));
}

function isLastOfId(rule: CompiledRule, at: number, sorted: readonly CompiledRule[]): boolean {
  return rule.authored !== sorted[at + 1]?.authored || rule.protocol !== sorted[at + 1]?.protocol;
}
