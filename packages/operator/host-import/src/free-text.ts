import { isLabelValue } from "@ringwall/labels";
import { isPlaceholder } from "./label-text.ts";

const FREE_TEXT_TITLE =
  /(?:note|comment|description|remark|annotation|(?:^|[^a-z])(?:desc|detail|memo|summary))s?[^a-z]*$/i;
/** Long names of products and places have fewer lowercase words than this. */
const SENTENCE_WORDS = 4;

/**
 * True for a column of notes: its title says so, or most of its cells are sentences. A column that
 * has only valid label values is never free text.
 */
export function isFreeText(title: string, cells: readonly string[]): boolean {
  if (cells.every((cell) => cell === "" || isLabelValue(cell))) return false;
  const filled = cells.filter((cell) => !isPlaceholder(cell));
  return FREE_TEXT_TITLE.test(title) || filled.filter(isSentence).length > filled.length / 2;
}

function isSentence(text: string): boolean {
  return (text.match(/(?:^|\s)\p{Ll}/gu) ?? []).length >= SENTENCE_WORDS;
}
