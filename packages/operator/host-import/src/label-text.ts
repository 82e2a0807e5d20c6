import { createHash } from "node:crypto";
import { isLabelKey, isLabelValue, LABEL_BYTES_MAX } from "@ringwall/labels";

const HASH_LENGTH = 8;
/** Latin letters that Unicode does not decompose into an ASCII letter and an accent. */
const TRANSLITERATIONS: Readonly<Record<string, string>> = {
  ß: "ss",
  æ: "ae",
  œ: "oe",
  ø: "o",
  ł: "l",
  đ: "d",
  ð: "d",
  þ: "th",
  ı: "i",
};
const PLACEHOLDER =
  /^[(<[]?(?:[\p{Pd}−?]*|#?n[/.]?a\.?|\\n|none|null|nil|empty|blank|unknown|unassigned|tb[ad]|not (?:set|assigned|available|applicable))[)>\]]?$/iu;

/** True for what exports write instead of an empty cell, such as a dash or `N/A`. */
export function isPlaceholder(text: string): boolean {
  return PLACEHOLDER.test(text);
}

/** Removes the differences that a reader cannot see: Unicode composition and white space. */
export function normalizeText(text: string): string {
  return text.normalize("NFC").replace(/\s+/g, " ").trim();
}

/** Returns a valid label value unchanged, and converts any other text to one. */
export function toLabelValue(text: string): string {
  return isLabelValue(text) ? text : slugify(text, LABEL_BYTES_MAX);
}

/** Returns a valid label key unchanged, and converts any other text. A prefix such as `group/` stays. */
export function toLabelKey(text: string): string {
  if (isLabelKey(text)) return text;
  const prefix = /^[a-z0-9]{1,32}\/(?=.)/.exec(text)?.[0] ?? "";
  return prefix + slugify(text.slice(prefix.length), LABEL_BYTES_MAX - prefix.length);
}

/**
 * Converts text to lowercase ASCII words. If letters are lost, a hash keeps the result distinct.
 * Rules select the results, so they must depend on the text alone and never change in a release.
 */
function slugify(text: string, maxLength: number): string {
  const normalized = normalizeText(text);
  const latin = normalized
    .normalize("NFKD")
    .toLowerCase()
    .replace(/\p{M}/gu, "")
    .replace(/\P{ASCII}/gu, (letter) => TRANSLITERATIONS[letter] ?? letter);
  const slug = joinWords(latin);
  const losesLetters = /(?!\p{ASCII})[\p{L}\p{N}]/u.test(latin);
  if (slug !== "" && slug.length <= maxLength && !losesLetters) return slug;
  const hash = createHash("sha256").update(normalized).digest("hex").slice(0, HASH_LENGTH);
  return joinWords(`${slug.slice(0, maxLength - HASH_LENGTH - 1)} ${hash}`);
}

/** Joins words with `-`. A single dot or underscore inside a word stays, as in `22.04`. */
function joinWords(text: string): string {
  return text.match(/[a-z0-9]+(?:[._][a-z0-9]+)*/g)?.join("-") ?? "";
}
