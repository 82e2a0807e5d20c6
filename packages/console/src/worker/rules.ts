import { effectiveFile, type LiveTree } from "@ringwall/client";
import { formatSelector } from "@ringwall/labels";
import {
  authoredRuleId,
  type Configuration,
  type PeerSpec,
  pathOf,
  type RuleSpec,
  type RulesetSpec,
} from "@ringwall/policy";

/** A rule and its ruleset. */
export interface FoundRule {
  readonly ruleset: RulesetSpec;
  readonly rule: RuleSpec;
  /** `<ruleset>/<rule>`. */
  readonly name: string;
}

/** Indexes all rules by the id that rendered policies use. */
export function rulesById({ rulesets }: Configuration): ReadonlyMap<string, FoundRule> {
  return new Map(
    rulesets.flatMap((ruleset) =>
      (ruleset.rules ?? []).map((rule, at): [string, FoundRule] => [
        authoredRuleId(ruleset.name, rule),
        { ruleset, rule, name: `${ruleset.name}/${rule.name ?? `rules[${at}]`}` },
      ]),
    ),
  );
}

/** Formats a peer as it is written in its document. */
export function peerText({ workloads, addressGroup, cidr }: PeerSpec): string {
  if (workloads !== undefined) return formatSelector(workloads);
  return addressGroup === undefined ? (cidr ?? "") : `address group ${addressGroup}`;
}

/** Returns the path of the file that defines a ruleset, prefixed with its layer. */
export function documentOf(tree: LiveTree, ruleset: string): string {
  const path = pathOf({ kind: "Ruleset", spec: { name: ruleset, scope: {}, rules: [] } });
  const file = effectiveFile(tree, path);
  return `${file?.layer ?? "core"}/${path}`;
}
