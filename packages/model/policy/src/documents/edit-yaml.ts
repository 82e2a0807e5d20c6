import { parseYaml, repairWhitespace, scalarText } from "@ringwall/text-formats";
import { type Document, isScalar, visit } from "yaml";
import { readDocument } from "./read-document.ts";

/**
 * Edits a stored document whose values are all text, and keeps its comments, key order and line
 * ends. Aliases are expanded, so that a change to one value does not reach another. `text` must
 * be a document that `readDocument` accepts.
 */
export function editYaml(text: string, edit: (document: Document) => void): string {
  const repaired = repairWhitespace(text);
  const meaningOf = (source: string) => JSON.stringify(readDocument(source, "").document);
  const source = meaningOf(repaired) === meaningOf(text) ? repaired : text;
  const [parsed] = parseYaml(source.replaceAll("\r\n", "\n"), { isStored: true }).documents;
  if (parsed === undefined || parsed.problems.length > 0) {
    throw new Error("the stored document is not valid YAML; apply it again");
  }
  // An expanded alias shares its node with the anchor, and the copy has one node for each.
  const document = parsed.tree.clone();
  visit(document, {
    Value(_, node) {
      delete node.anchor;
      if (!isScalar(node) || node.value === null || typeof node.value === "string") return;
      // The library would write the number 010 as 10.
      node.value = scalarText(node);
      delete node.tag;
      delete node.format;
    },
  });
  edit(document);
  const edited = document.toString({ lineWidth: 0 });
  return text.includes("\r\n") ? edited.replaceAll("\n", "\r\n") : edited;
}
