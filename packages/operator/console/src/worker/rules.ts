import { authoredRuleName, effectiveFile, type LiveTree } from "@ringwall/client";
import { formatSelector, isEveryWorkload } from "@ringwall/labels";
import {
  authoredRuleId,
  authoredRules,
  type Configuration,
  type PeerSpec,
  pathOf,
  type RuleSpec,
  type RulesetSpec,
} from "@ringwall/policy";
import { memoize } from "@ringwall/wire";

/** A rule and its ruleset. */
export interface FoundRule {
  readonly ruleset: RulesetSpec;
  readonly rule: RuleSpec;
  /** `<ruleset>/<rule>`. */
  readonly name: string;
}

/** Indexes all rules by the id that rendered policies use. Each id costs a hash, so the result is kept. */
export const rulesById: (configuration: Configuration) => ReadonlyMap<string, FoundRule> =
  memoize(indexRules);

function indexRules({ rulesets }: Configuration): ReadonlyMap<string, FoundRule> {
  return new Map(
    rulesets.flatMap((ruleset) =>
      authoredRules(ruleset).map((authored): [string, FoundRule] => [
        authoredRuleId(ruleset.name, authored.rule, authored.list),
        { ruleset, rule: authored.rule, name: `${ruleset.name}/${authoredRuleName(authored)}` },
      ]),
    ),
  );
}

/** Formats a peer as it is written in its document. */
export function peerText({ workloads, addressGroup, cidr, domain, except = [] }: PeerSpec): string {
  if (workloads !== undefined) {
    return isEveryWorkload(workloads) ? "every workload" : formatSelector(workloads);
  }
  const text =
    addressGroup === undefined ? (cidr ?? domain ?? "") : `address group ${addressGroup}`;
  return except.length === 0 ? text : `${text} except ${except.join(", ")}`;
}

/** Returns the path of the file that defines a ruleset, prefixed with its layer. */
export function documentOf(tree: LiveTree, ruleset: string): string {
  const path = pathOf({ kind: "Ruleset", spec: { name: ruleset, scope: {}, rules: [] } });
  const file = effectiveFile(tree, path);
  return `${file?.layer ?? "core"}/${path}`;
}
