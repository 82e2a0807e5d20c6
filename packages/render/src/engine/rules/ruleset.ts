import { compareBytes } from "@ringwall/byte-order";
import { ruleId } from "@ringwall/rendered";
import type { Protocol } from "@ringwall/wire";
import type { EntrySpec, RuleSpec, RulesetSpec } from "../../model.ts";
import type { PortSpan } from "../../ports.ts";
import { authoredRuleId } from "../../rule-id.ts";
import type { PeerSources } from "../peers/peer-sources.ts";
import { type EntryPorts, portsOfEntries } from "./entry-ports.ts";

/** One rule of one protocol as bodies have it, before its peers. */
export interface PlannedRule {
  /** Id of the authored rule; with the protocol it is that of the rendered one. */
  readonly authored: string;
  readonly protocol: Protocol;
  /** In order, each once; empty means every port. */
  readonly ports: readonly PortSpan[];
  /** Source of its peers, which bears the number of its peer set. */
  readonly source: number;
  /** Digest of the peers that it had when it was last written into a BodyManifest. */
  writtenWith: string;
  /** Its bytes with those peers, once they were written twice. */
  encoded: Uint8Array | undefined;
}

/** What one ruleset gives to workloads in its scope. Never changes: an edit makes another one. */
export interface Ruleset {
  readonly index: number;
  readonly spec: RulesetSpec;
  /** Selector of its scope. */
  readonly scope: number;
  /** In the order in which they are authored. */
  readonly rules: readonly PlannedRule[];
}

/** What rules are planned with. */
export interface PlanBase {
  readonly services: ReadonlyMap<string, readonly EntrySpec[]>;
  readonly sources: PeerSources;
  /** Ports by the text of entries: many rules have the same, and share what was read once. */
  readonly ports: Map<string, readonly EntryPorts[]>;
}

/** Id in the rendered policy. */
export function plannedId({ authored, protocol }: PlannedRule): string {
  return ruleId(authored, protocol);
}

/** Plans the rules of a ruleset, none of a disabled one; holds a reference to each source. */
export function planRules(spec: RulesetSpec, base: PlanBase): readonly PlannedRule[] {
  if (spec.enabled === false) return NO_RULES;
  const only = spec.rules.length === 1 ? spec.rules[0] : undefined;
  if (only !== undefined) return planRule(spec, only, base);
  // What is kept is as short as it can be: an array that grew has room for more.
  return spec.rules.flatMap((rule) => planRule(spec, rule, base)).slice();
}

/** Plans one rule for each protocol that it names. */
function planRule(
  { name }: RulesetSpec,
  rule: RuleSpec,
  { services, sources, ports: known }: PlanBase,
): readonly PlannedRule[] {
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

const NO_RULES: readonly PlannedRule[] = [];

/** True for a rule that is rendered: enabled and inbound. */
function isRendered({ enabled, direction }: RuleSpec): boolean {
  return (
    enabled !== false && (direction === undefined || direction.trim().toLowerCase() === "inbound")
  );
}

/** Entries of a rule: those of its services, then its own. A service that is gone gives nothing. */
function entriesOf(
  { services: names = [], entries = [] }: RuleSpec,
  services: ReadonlyMap<string, readonly EntrySpec[]>,
): readonly EntrySpec[] {
  return names.length === 0
    ? entries
    : [...names.flatMap((name) => services.get(name) ?? []), ...entries];
}

/** Tells entries apart; several times faster than JSON. */
function keyOf(entries: readonly EntrySpec[]): string {
  // One port of TCP is the usual case, and needs no new text.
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

/** Rules of several rulesets by id in byte order; of two with one id that of the later name stays. */
export function joinRules(rulesets: readonly Ruleset[]): readonly PlannedRule[] {
  const only = rulesets.length === 1 ? rulesets[0] : undefined;
  if (only?.rules.length === 1) return only.rules;
  const sorted = sortedRules(rulesets);
  if (sorted.every(isLastOfId)) return sorted;
  const byName = rulesets.toSorted((a, b) => compareBytes(a.spec.name, b.spec.name));
  return sortedRules(byName).filter(isLastOfId);
}

function sortedRules(rulesets: readonly Ruleset[]): PlannedRule[] {
  const rules: PlannedRule[] = [];
  for (const ruleset of rulesets) rules.push(...ruleset.rules);
  return rules.sort(compareRules);
}

/** Byte order of the rendered ids. */
function compareRules(a: PlannedRule, b: PlannedRule): number {
  const order = a.authored.length === b.authored.length ? compareBytes(a.authored, b.authored) : 0;
  return order || compareBytes(plannedId(a), plannedId(b));
}

function isLastOfId(rule: PlannedRule, at: number, sorted: readonly PlannedRule[]): boolean {
  return rule.authored !== sorted[at + 1]?.authored || rule.protocol !== sorted[at + 1]?.protocol;
}
