import { compareBytes } from "@ringwall/byte-order";
import type { EntrySpec, PortSpan, RuleSpec, RulesetSpec } from "@ringwall/policy";
import { authoredRuleId } from "@ringwall/policy";
import { ruleId } from "@ringwall/rendered";
import type { Protocol } from "@ringwall/wire";
import type { PeerSources } from "../peers/peer-sources.ts";
import { type EntryPorts, portsOfEntries } from "./entry-ports.ts";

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
export interface CompileDeps {
  readonly services: ReadonlyMap<string, readonly EntrySpec[]>;
  readonly sources: PeerSources;
  /** Cache of parsed ports, keyed by `keyOf(entries)`, since many rules have the same entries. */
  readonly ports: Map<string, readonly EntryPorts[]>;
}

/** Returns a rule's id in the rendered policy. */
export function renderedRuleId({ authored, protocol }: CompiledRule): string {
  return ruleId(authored, protocol);
}

/** Compiles a ruleset's rules, taking a reference to each peer source. Empty if it is disabled. */
export function compileRules(spec: RulesetSpec, base: CompileDeps): readonly CompiledRule[] {
  if (spec.enabled === false) return NO_RULES;
  const only = spec.rules.length === 1 ? spec.rules[0] : undefined;
  if (only !== undefined) return compileRule(spec, only, base);
  // `slice` trims the spare capacity of this long-lived array.
  return spec.rules.flatMap((rule) => compileRule(spec, rule, base)).slice();
}

/** Compiles a rule into one `CompiledRule` per protocol. */
function compileRule(
  { name }: RulesetSpec,
  rule: RuleSpec,
  { services, sources, ports: known }: CompileDeps,
): readonly CompiledRule[] {
  if (!isRendered(rule)) return NO_RULES;
  const entries = entriesOf(rule, services);
  const key = keyOf(entries);
  let byProtocol = known.get(key);
  if (byProtocol === undefined) {
    byProtocol = portsOfEntries(entries);
    known.set(key, byProtocol);
  }
  if (byProtocol.length === 0) return NO_RULES;
  const authored = authoredRuleId(name, rule);
  return byProtocol.map(({ protocol, ports }) => {
    const source = sources.hold(rule.peers);
    return { authored, protocol, ports, source, writtenWith: "", encoded: undefined };
  });
}

const NO_RULES: readonly CompiledRule[] = [];

/** True for a rule that is rendered: enabled and inbound. */
function isRendered({ enabled, direction }: RuleSpec): boolean {
  return (
    enabled !== false && (direction === undefined || direction.trim().toLowerCase() === "inbound")
  );
}

/** Returns the entries of a rule's services, then its own. Unknown services contribute none. */
function entriesOf(
  { services: names = [], entries = [] }: RuleSpec,
  services: ReadonlyMap<string, readonly EntrySpec[]>,
): readonly EntrySpec[] {
  return names.length === 0
    ? entries
    : [...names.flatMap((name) => services.get(name) ?? []), ...entries];
}

/** Returns a cache key for a list of entries. Several times faster than `JSON.stringify`. */
function keyOf(entries: readonly EntrySpec[]): string {
  // Fast path: a single TCP port is the common case and needs no new string.
  const only = entries.length === 1 ? entries[0] : undefined;
  if (only?.protocol === "tcp" && only.ports?.length === 1 && only.ports[0]) return only.ports[0];
  let key = "";
  for (const { protocol, ports = [] } of entries) {
    key += `${protocol}\0`;
    for (const port of ports) key += `${port}\0`;
    key += "\n";
  }
  return key;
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
