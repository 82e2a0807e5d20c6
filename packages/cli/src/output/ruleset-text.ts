import { type RulesetSpec, rulesetDocument } from "@ringwall/policy";
import { Document, isMap } from "yaml";

/** Formats rulesets as YAML documents with selectors as text. `commentOf` returns the comment above a rule. */
export function rulesetText(
  rulesets: readonly RulesetSpec[],
  commentOf: (ruleset: string, rule: number) => string | undefined = () => undefined,
): string {
  const texts = rulesets.map((ruleset) => {
    const document = new Document(rulesetDocument(ruleset), { aliasDuplicateObjects: false });
    for (const at of (ruleset.rules ?? []).keys()) {
      const rule = document.getIn(["rules", at]);
      const comment = commentOf(ruleset.name, at);
      if (isMap(rule) && comment !== undefined) rule.commentBefore = ` ${comment}`;
    }
    return document.toString({ lineWidth: 0 });
  });
  return texts.join("---\n");
}
