import { Document, isMap, isScalar, visit } from "yaml";
import type { RulesetSpec } from "../model.ts";
import { type RuleForm, rulesetDocument } from "./ruleset-document.ts";

/** The longest list that stays on the line of its key, so that the line fits 80 columns. */
const INLINE_LIST_CHARACTERS = 60;

/** How `rulesetText` writes. */
export interface RulesetTextOptions {
  /** Default `short`. */
  readonly form?: RuleForm;
  /** Returns the comment above an inbound rule, or above an outbound one if there are no `rules`. */
  readonly commentOf?: (ruleset: string, rule: number) => string | undefined;
}

/** Formats rulesets as YAML documents with selectors as text. */
export function rulesetText(
  rulesets: readonly RulesetSpec[],
  { form = "short", commentOf }: RulesetTextOptions = {},
): string {
  const texts = rulesets.map((ruleset) => {
    const document = new Document(rulesetDocument(ruleset, form), { aliasDuplicateObjects: false });
    const list = ruleset.rules === undefined ? "outbound" : "rules";
    for (const at of (ruleset[list] ?? []).keys()) {
      const rule = document.getIn([list, at]);
      const comment = commentOf?.(ruleset.name, at);
      if (isMap(rule) && comment !== undefined) rule.commentBefore = ` ${comment}`;
    }
    if (form === "short") inlineShortLists(document);
    return document.toString({ lineWidth: 0, flowCollectionPadding: false });
  });
  return texts.join("---\n");
}

function inlineShortLists(document: Document): void {
  visit(document, {
    Seq(_, list) {
      const isPlain = list.items.every((item) => isScalar(item));
      if (isPlain && list.items.join(", ").length <= INLINE_LIST_CHARACTERS) list.flow = true;
    },
  });
}
