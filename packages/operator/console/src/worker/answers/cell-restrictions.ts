import { authoredRuleName, type FleetSnapshot, ruleDeadline, withDeadline } from "@ringwall/client";
import { matches } from "@ringwall/labels";
import {
  containsCidr,
  type PeerSpec,
  type PolicyRule,
  peerPrefixes,
  type RulesetSpec,
  rulesetCompiler,
} from "@ringwall/policy";
import { actionName, compareRules, tierName } from "@ringwall/rendered/decide";
import { RuleAction, RuleDirection } from "@ringwall/wire";
import type { CellRestriction } from "../../shared/matrix.ts";
import { documentOf, peerText } from "../rules.ts";
import { trafficText } from "./rule-rows.ts";

/** The workloads or prefixes at one end of a cell. */
export interface CellEnd {
  readonly labels: readonly Readonly<Record<string, string>>[];
  /** Addresses and prefixes. */
  readonly addresses: readonly string[];
}

/**
 * Lists the sources' outbound rules, and the destinations' deny and pass rules, that name the other
 * end. The source comes first, and each end is in evaluation order. This only selects rules to show:
 * the cell's verdict comes from the analysis.
 */
export function cellRestrictions(
  { configuration, tree }: Pick<FleetSnapshot, "configuration" | "tree">,
  source: CellEnd,
  destination: CellEnd,
): CellRestriction[] {
  const compiler = rulesetCompiler(configuration);
  const names = (peer: PeerSpec, { labels, addresses }: CellEnd) =>
    peer.workloads === undefined
      ? peerPrefixes(peer, compiler.addressGroups).some((prefix) =>
          addresses.some((each) => containsCidr(prefix, each) || containsCidr(each, prefix)),
        )
      : labels.some((each) => matches(peer.workloads, each));
  const found: { first: PolicyRule; restriction: CellRestriction }[] = [];
  for (const ruleset of configuration.rulesets.filter(canRestrict)) {
    const compiled = compiler
      .compile(ruleset)
      .filter(
        ({ direction, action, origin }) =>
          direction === RuleDirection.OUTBOUND || (action !== RuleAction.ALLOW && origin),
      );
    for (const [origin, rules] of Map.groupBy(compiled, (rule) => rule.origin)) {
      const [first] = rules;
      if (first === undefined) continue;
      const isOutbound = first.direction === RuleDirection.OUTBOUND;
      const [own, other] = isOutbound ? [source, destination] : [destination, source];
      if (!own.labels.some((labels) => matches(ruleset.scope, labels))) continue;
      if (!first.peers.some((peer) => names(peer, other))) continue;
      const restriction: CellRestriction = {
        end: isOutbound ? "source" : "destination",
        tier: tierName(first.tier),
        action: actionName(first.action),
        name: origin === undefined ? ruleset.name : `${ruleset.name}/${authoredRuleName(origin)}`,
        document: documentOf(tree, ruleset.name),
        peers: origin?.rule.peers.map(peerText).join("; ") ?? "everything else",
        ports: withDeadline(trafficText(rules), origin ? ruleDeadline(origin.rule) : {}),
      };
      found.push({ first, restriction });
    }
  }
  return found
    .sort((a, b) => b.first.direction - a.first.direction || compareRules(a.first, b.first))
    .map(({ restriction }) => restriction);
}

function canRestrict({ tier, outbound }: RulesetSpec): boolean {
  return tier !== undefined || outbound !== undefined;
}
