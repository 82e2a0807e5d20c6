import { compareBytes } from "@ringwall/byte-order";
import type { CompileContext, EntryPorts, PortSpan, RulesetSpec } from "@ringwall/policy";
import { compileRuleset } from "@ringwall/policy";
import { ruleId } from "@ringwall/rendered";
import type { Protocol } from "@ringwall/wire";
import type { PeerSources } from "../peers/peer-sources.ts";

/** A rule compiled for one protocol. Its peers are resolved separately, through `source`. */
export interface CompiledRule {
  /** Id of the authored rule. The rendered id is derived from this and the protocol. */
  readonly authored: string;
  readonly protocol: Protocol;
  /** Sorted and deduplicated. Empty means every port. */
  readonly ports: readonly PortSpan[];
  /** Id of the rule's peer source, which is also the id of its peer set. */
  readonly source: number;
  /** Digest of the peer set when the rule was last written to a BodyManifest. */
  writtenWith: string;
  /** Cached encoding with those peers, set once the rule has been written twice with them. */
  encoded: Uint8Array | undefined;
}

/** A compiled ruleset. Immutable: an edit creates a new one. */
export interface Ruleset {
  readonly index: number;
  readonly spec: RulesetSpec;
  /** Id of the scope selector. */
  readonly scope: number;
  /** In authored order. */
  readonly rules: readonly CompiledRule[];
}

/** The shared state needed to compile rules. */
export interface CompileDeps extends CompileContext {
  readonly sources: PeerSources;
  readonly ports: Map<string, readonly EntryPorts[]>;
}

/** Returns a rule's id in the rendered policy. */
export function renderedRuleId({ authored, protocol }: CompiledRule): string {
  return ruleId(authored, protocol);
}

/** Compiles a ruleset's rules, taking a reference to each peer source. Empty if it is disabled. */
export function compileRules(spec: RulesetSpec, base: CompileDeps): readonly CompiledRule[] {
  return compileRuleset(spec, base)
    .filter((rule) => !rule.isOrdered)
    .map(({ authoredId: authored, protocol, ports, peers }) => {
      const source = base.sources.hold(peers);
      return { authored, protocol, ports, source, writtenWith: "", encoded: undefined };
    });
}

/**
 * Merges the rules of several rulesets, sorted by id in byte order. If two rules share an id, the
 * one whose ruleset name sorts last wins.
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
  for (const ruleset of rulesets) rules.push(...ruleset.rules);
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
