/**
 * A quarantine's rules and files have room of their own, so that nothing else can use it up. Only
 * operators may write them, and `LIMITS.quarantines` bounds their number.
 */
import type { DecisionRule } from "@ringwall/rendered/decide";
import { Protocol, RuleAction, RuleTier } from "@ringwall/wire";
import { readPath } from "../documents/document.ts";
import { LIMITS } from "../limits.ts";
import type { RuleSpec, RulesetSpec } from "../model.ts";
import { authoredQuarantineRole } from "./rule-role.ts";
import { quarantineKeyOf, quarantineKeyOfPath } from "./rulesets.ts";

/** True for a rule that `quarantineRulesets` wrote. It does not count towards a policy's limits. */
export function isQuarantineRule(ruleset: RulesetSpec, rule: RuleSpec): boolean {
  if (ruleset.priority !== 0 || quarantineKeyOf(ruleset) === undefined) return false;
  const { entries = [], services = [], interfaces, peers, action } = rule;
  if (entries.length !== 1 || entries[0]?.protocol !== "any" || services.length > 0) return false;
  if (authoredQuarantineRole(ruleset, rule) !== undefined) return true;
  const isForensics = ruleset.name.endsWith(".host")
    ? rule === ruleset.rules?.[1]
    : ruleset.name.endsWith(".allow") && rule === ruleset.outbound?.[0];
  const hasOnlyPrefixes = interfaces === undefined && peers.every(({ cidr }) => cidr !== undefined);
  return isForensics && action === "allow" && hasOnlyPrefixes;
}

/**
 * True if a rendered rule could be the one by which a quarantine admits a forensics host. Unlike the
 * deny rules, that rule has no prefix in its id.
 */
export function resemblesForensicsRule(
  { action, tier, order }: Pick<DecisionRule, "action" | "tier" | "order">,
  protocol: Protocol | undefined,
): boolean {
  const isFirst = tier === RuleTier.ADMIN && order <= 1;
  return isFirst && action === RuleAction.ALLOW && protocol === Protocol.ANY;
}

/** True if a change of these tree paths has only the kinds of files that a quarantine writes. */
export function isQuarantineChange(paths: readonly string[]): boolean {
  const isRuleset = (path: string) => quarantineKeyOfPath(path) !== undefined;
  return (
    paths.some(isRuleset) &&
    paths.every((path) => isRuleset(path) || readPath(path)?.kind === "Inventory")
  );
}

/** The number of files in a tree, and their total size. */
export interface TreeSize {
  readonly files: number;
  readonly bytes: number;
}

/**
 * Returns the size that a change may give a tree. A tree that quarantines have taken over a limit
 * still accepts other changes, unless they make it larger.
 */
export function allowedTreeSize(before: TreeSize, isQuarantine: boolean): TreeSize {
  return {
    files: Math.max(before.files, LIMITS.treeFiles + (isQuarantine ? LIMITS.quarantineFiles : 0)),
    bytes: Math.max(before.bytes, LIMITS.treeBytes + (isQuarantine ? LIMITS.quarantineBytes : 0)),
  };
}
