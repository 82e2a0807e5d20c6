/** Recognizes the values that would say something else as a label. */

/** Such as `#REF!`, `#N/A` and `#WERT!`, LibreOffice's `Err:502`, and the `###` of a narrow column. */
const ERROR_CELL = /^(?:#[\p{Lu}¡¿][\p{Lu}\d/._ ]*[!?]?|Err:\d{3}|#{2,})$/u;
/** `Rack #4` has no comment. */
const COMMENT = /\s(?:#(?!\d)|;|\/\/)/;
/** Brackets, quotes, slashes, a full stop and the signs of a number mean nothing in a label. */
const HARMLESS_START = /^(?:[\p{Ps}\p{Pi}"'/\\\s]|[#\p{Sc}](?=\s?\d))*/u;
const HARMLESS_END = /^[\p{Pe}\p{Pf}\p{Pi}"'/\\\s.。%\p{Sc}]*/u;
const WORD_CHARACTER = /[\p{L}\p{M}\p{N}]/u;
const LIST_SEPARATOR = / ?[,;|] ?/;

/** True for what a spreadsheet shows instead of a formula's result. */
export function isErrorCell(text: string): boolean {
  return ERROR_CELL.test(text);
}

/**
 * Returns why a value must not be converted, or undefined if it may be. `isUsed` tells whether another
 * host has a text as its value.
 */
export function findLostMeaning(
  text: string,
  isUsed: (text: string) => boolean,
): string | undefined {
  if (isErrorCell(text)) return "is a spreadsheet's error value; correct the cell";
  if (COMMENT.test(text)) return "has a comment, which would become part of the label; remove it";
  const sign = findOuterSign(text);
  if (sign !== undefined) return `would lose its "${sign}" as a label; write it without that sign`;
  const items = text.split(LIST_SEPARATOR);
  if (items.length > 1 && items.some(isUsed))
    return "is a list, and a label has one value; give each item a label of its own";
  return undefined;
}

/** Finds a sign before or after the words, as in `!prod`, `prod?` and `C++`. */
function findOuterSign(text: string): string | undefined {
  if (!WORD_CHARACTER.test(text)) return undefined;
  const [first] = text.replace(HARMLESS_START, "");
  const [last] = [...text].reverse().join("").replace(HARMLESS_END, "");
  return [first, last].find((each) => each !== undefined && !WORD_CHARACTER.test(each));
}
