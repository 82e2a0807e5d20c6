import { containsCidr } from "@ringwall/addresses";
import { matches } from "@ringwall/labels";
import {
  appliesTo,
  decideOne,
  distinctPortRanges,
  distinctProtocols,
} from "@ringwall/rendered/decide";
import { RuleAction, RuleDirection } from "@ringwall/wire";
import { joinPolicyRules, type PolicyRule } from "../compile-ruleset.ts";
import { peerPrefixes } from "../except.ts";
import type { Configuration, WorkloadSpec } from "../model.ts";
import { rulesetCompiler } from "../ruleset-compiler.ts";
import { type EffectiveWorkload, effectiveWorkloads } from "./effective.ts";

/** A workload, or a prefix that a rule names. */
type Source = EffectiveWorkload | string;

type AddressGroups = ReadonlyMap<string, readonly string[]>;

/**
 * Returns the workloads that a change starts to enforce, or leaves enforced without their Containers
 * document, although no rule allows any source in. An
 * allowed prefix counts as denied only if one earlier prefix contains all of it. A rule with
 * interfaces lets sources into a host, but not into a guest.
 */
export function findLockedOutWorkloads(
  before: Configuration,
  after: Configuration,
  workloads: readonly WorkloadSpec[],
): readonly string[] {
  const former = effectiveWorkloads(before, workloads);
  const fleet = effectiveWorkloads(after, workloads);
  const enforced = fleet.filter(
    ({ mode, isWithdrawn }, index) =>
      mode === "enforced" &&
      (former[index]?.mode !== "enforced" || (isWithdrawn && !former[index]?.isWithdrawn)),
  );
  if (enforced.length === 0) return [];
  const compiler = rulesetCompiler(after);
  const sourcesByRulesets = new Map<string, readonly Source[]>();
  const isLockedOut = (workload: EffectiveWorkload) => {
    const rulesets = after.rulesets.filter(({ scope }) => matches(scope, workload.labels));
    const isGuest = workload.workload.host !== undefined;
    const key = [isGuest, ...rulesets.map(({ name }) => name)].join("/");
    const rules = () =>
      joinPolicyRules(rulesets.map((spec) => compiler.compile(spec))).filter(
        ({ interfaces }) => !isGuest || interfaces === undefined,
      );
    const sources =
      sourcesByRulesets.get(key) ?? someAllowedSources(rules(), fleet, compiler.addressGroups);
    sourcesByRulesets.set(key, sources);
    return sources.every((source) => source === workload);
  };
  return enforced.filter(isLockedOut).map(({ workload: { id } }) => id);
}

/** Returns up to two sources that the rules let in, because one may be the workload itself. */
function someAllowedSources(
  rules: readonly PolicyRule[],
  fleet: readonly EffectiveWorkload[],
  groups: AddressGroups,
): Source[] {
  const direction = RuleDirection.INBOUND;
  const classes = distinctProtocols(rules).flatMap((protocol) =>
    distinctPortRanges(rules, protocol).map(({ start: port }) => ({ direction, protocol, port })),
  );
  const found = new Set<Source>();
  for (const rule of rules.filter(({ action }) => action === RuleAction.ALLOW)) {
    // No deny rule depends on the interface, so any one of the rule's stands for all.
    const [name = ""] = rule.interfaces ?? [];
    const covered = classes
      .map((traffic) => ({ ...traffic, interface: name }))
      .filter((traffic) => appliesTo(rule, traffic));
    // Count peers without addresses too: a newly admitted workload reports its own shortly.
    const sources = rule.peers.flatMap((peer): readonly Source[] => [
      ...peerPrefixes(peer, groups),
      ...fleet.filter(({ labels, isWithdrawn }) => !isWithdrawn && matches(peer.workloads, labels)),
    ]);
    for (const source of sources) {
      const hasSource = (other: PolicyRule) => includes(other, source, groups);
      if (covered.some((traffic) => decideOne(rules, traffic, hasSource).allowed))
        found.add(source);
      if (found.size > 1) return [...found];
    }
  }
  return [...found];
}

/** True if a rule's peers include all of a source. */
function includes({ peers }: PolicyRule, source: Source, groups: AddressGroups): boolean {
  const prefixes = peers.flatMap((peer) => peerPrefixes(peer, groups));
  const contains = (inner: string) => prefixes.some((outer) => containsCidr(outer, inner));
  if (typeof source === "string") return contains(source);
  if (peers.some(({ workloads }) => matches(workloads, source.labels))) return true;
  const { addresses } = source.workload;
  return (addresses.length > 0 ? addresses : ["0.0.0.0/0"]).every(contains);
}
