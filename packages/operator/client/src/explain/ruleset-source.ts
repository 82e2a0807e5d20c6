/** The text of rulesets and of single rules. */
import { withoutEnd } from "@ringwall/analysis";
import { documentPath, type RuleList, type RulesetSpec, rulesetText } from "@ringwall/policy";
import type { Operator } from "../operator.ts";
import { effectiveFile, type LiveTree, readTexts } from "../tree/tree.ts";

/** Returns one rule as a YAML list item. */
export function ruleText(ruleset: RulesetSpec, list: RuleList, position: number): string {
  const rules = ruleset[list]?.slice(position, position + 1).map(withoutEnd) ?? [];
  const text = rulesetText([{ name: "", scope: {}, rules }]);
  return text.slice(text.indexOf("\n  - ") + 1).replace(/^ {2}/gm, "");
}

/**
 * Reads a ruleset as it was committed, with its comments, and its path with the layer. One that
 * stands for a cluster's policy has no file, and is formatted instead.
 */
export async function readRulesetSource(
  operator: Operator,
  tree: LiveTree,
  ruleset: RulesetSpec,
): Promise<{ readonly text: string; readonly path?: string }> {
  const file = effectiveFile(tree, documentPath("Ruleset", ruleset.name));
  const [source] = await readTexts(operator, file === undefined ? [] : [file]);
  if (source === undefined) return { text: rulesetText([ruleset]) };
  return { text: source.text, path: `${source.layer}/${source.path}` };
}
