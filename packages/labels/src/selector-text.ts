import { compareBytes } from "@ringwall/byte-order";
import { LabelsError } from "./errors.ts";
import { isLabelKey, isLabelValue, LABEL_BYTES_MAX } from "./grammar.ts";
import {
  ANY_VALUE,
  hasPositiveTerm,
  hasWildcardTerm,
  NEGATED,
  PRESENT,
  type SelectorSpec,
} from "./selector.ts";

// White space is Unicode White_Space: U+0085 separates, U+FEFF does not.
const TOKEN = /[=|,]|[^=|,\t-\r \u0085\u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]+/gu;

/**
 * Parses a selector such as `app=web|api env=prod`. Terms are separated by white space or commas.
 * Each has a key, `=` and one or more values separated by `|`. White space around `=` and `|` is
 * ignored. Blank text is the empty selector, which matches nothing.
 *
 * `env!=a|b` matches any other value and a missing label, `env=*` any value, and `env!=*` only a
 * missing label. At least one term must use `=`.
 *
 * Throws LabelsError `selector-syntax` for a term without an operator or without values, an invalid
 * key or value, a duplicate term, or a selector with only `!=` terms.
 */
export function parseSelector(text: string): SelectorSpec {
  return parseTerms(text, false);
}

/** Like `parseSelector`, but also accepts the term `*`, as in `*` or `* role!=bastion`. */
export function parseWildcardSelector(text: string): SelectorSpec {
  return parseTerms(text, true);
}

function parseTerms(text: string, acceptsWildcard: boolean): SelectorSpec {
  const tokens = (text.match(TOKEN) ?? []).values();
  const terms = new Map<string, string[]>();
  let token = next(tokens);
  while (token !== undefined) {
    const isWildcard = acceptsWildcard && token === ANY_VALUE;
    if (isWildcard) terms.set(ANY_VALUE, [ANY_VALUE]);
    if (isWildcard || token === ",") {
      token = next(tokens);
      continue;
    }
    const { key, isNegated } = readKey(token, tokens);
    const values: string[] = [];
    do {
      values.push(readValue(key, next(tokens)));
      token = next(tokens);
    } while (token === "|");
    const isAny = values.includes(ANY_VALUE);
    if (isAny && values.length > 1) throw syntax(`* must be the only value for key ${key}`);
    const specKey = isNegated ? key + NEGATED : isAny ? key + PRESENT : key;
    if (terms.has(specKey)) {
      const operator = isNegated ? "!=" : "=";
      throw syntax(`key ${key} is named twice; write ${key}${operator}a|b for alternatives`);
    }
    terms.set(specKey, values);
  }
  const selector = Object.fromEntries(terms);
  if (terms.size > 0 && !hasPositiveTerm(selector)) {
    throw syntax("!= only narrows a selection, so add a term with =, such as env=*");
  }
  return selector;
}

/** Reads a key and its operator. The `!` of `!=` ends the key's token or is a token of its own. */
function readKey(token: string, tokens: Iterator<string>): { key: string; isNegated: boolean } {
  const isAttached = token.endsWith(NEGATED);
  const key = isAttached ? token.slice(0, -1) : token;
  checkLength("key", key);
  if (!isLabelKey(key)) throw syntax(`${quote(token)} is no label key`);
  const following = next(tokens);
  const isDetached = !isAttached && following === NEGATED;
  if ((isDetached ? next(tokens) : following) !== "=") {
    throw syntax(`key ${key} must be followed by = and a value`);
  }
  return { key, isNegated: isAttached || isDetached };
}

/**
 * Formats a selector as text, with keys in byte order and values in their given order. The result
 * round-trips through `parseSelector` if all keys and values are valid. `EVERY_WORKLOAD` is `*`.
 */
export function formatSelector(selector: SelectorSpec): string {
  const hasWildcard = hasWildcardTerm(selector);
  return Object.entries(selector)
    .sort(([a], [b]) => compareBytes(a, b))
    .map(([key, values]) => {
      if (hasWildcard && key === ANY_VALUE) return ANY_VALUE;
      return `${key.endsWith(PRESENT) ? key.slice(0, -1) : key}=${values.join("|")}`;
    })
    .join(" ");
}

function next(tokens: Iterator<string>): string | undefined {
  const step = tokens.next();
  return step.done === true ? undefined : step.value;
}

function readValue(key: string, token: string | undefined): string {
  if (token === undefined) throw syntax(`key ${key} has no value`);
  checkLength("value", token);
  if (token !== ANY_VALUE && !isLabelValue(token))
    throw syntax(`${quote(token)} is no value for key ${key}`);
  return token;
}

function checkLength(part: "key" | "value", text: string): void {
  if (text.length <= LABEL_BYTES_MAX) return;
  const reason = `${quote(text)} is too long; a label ${part} has at most ${LABEL_BYTES_MAX} bytes`;
  throw new LabelsError("selector-syntax", `selector: ${reason}`, reason);
}

function quote(text: string): string {
  return JSON.stringify(text.length > 80 ? `${text.slice(0, 80)}…` : text);
}

function syntax(what: string): LabelsError {
  const reason = `${what}; the form is app=web|api env=prod`;
  return new LabelsError("selector-syntax", `selector: ${reason}`, reason);
}
