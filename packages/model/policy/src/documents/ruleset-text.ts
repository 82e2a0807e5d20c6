import { Document, isMap } from "yaml";
import type { RulesetSpec } from "../model.ts";
import { rulesetDocument } from "./ruleset-document.ts";

/**
 * Formats rulesets as YAML documents with selectors as text. `commentOf` returns the comment above an inbound
 * rule, or above an outbound one if the ruleset has no `rules`.
 */
export function rulesetText(
  rulesets: readonly RulesetSpec[],
  commentOf: (ruleset: string, rule: number) => string | undefined = () => undefined,
): string {
  const texts = rulesets.map((ruleset) => {
    const document = new Document(rulesetDocument(ruleset), { aliasDuplicateObjects: false });
    const list = ruleset.rules === undefined ? "outbound" : "rules";
    for (const at of (ruleset[list] ?? []).keys()) {
      const rule = document.getIn([list, at]);
      const comment = commentOf(ruleset.name, at);
      if (isMap(rule) && comment !== undefined) rule.commentBefore = ` ${comment}`;
    }
    return document.toString({ lineWidth: 0 });
  });
  return texts.join("---\n");
}
