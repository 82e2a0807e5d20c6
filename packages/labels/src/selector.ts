/**
 * Label selector: every key must have one of its values. Empty matches nothing.
 *
 * Negated and presence terms use keys that no label can have, so a reader that does not know them
 * matches nothing: `env!=a` is `{ "env!": ["a"] }`, `env!=*` is `{ "env!": ["*"] }` and `env=*` is
 * `{ "env?": ["*"] }`. Use `selectorTerms` to inspect a selector.
 */
export type SelectorSpec = Readonly<Record<string, readonly string[]>>;

/** Key suffix of a negated term. */
export const NEGATED = "!";
/** Key suffix of a presence term. */
export const PRESENT = "?";
/** Stands for every value in a negated or presence term. Under a plain key it is literal. */
export const ANY_VALUE = "*";

/** Matches every workload, even one without labels. See `hasWildcardTerm` for where it is allowed. */
export const EVERY_WORKLOAD: SelectorSpec = { [ANY_VALUE]: [ANY_VALUE] };

/** True if the selector equals `EVERY_WORKLOAD`. */
export function isEveryWorkload(selector: SelectorSpec): boolean {
  return hasWildcardTerm(selector) && Object.keys(selector).length === 1;
}

/**
 * True if the selector has the term `*`, which every workload satisfies. Other terms narrow it, as in
 * `* role!=bastion`. Only a rule's peer and the scope of a tiered ruleset can have this term.
 */
export function hasWildcardTerm(selector: SelectorSpec): boolean {
  const values = selector[ANY_VALUE];
  return values?.length === 1 && values[0] === ANY_VALUE;
}

/** One condition of a selector. */
export interface SelectorTerm {
  /** Label key, without an operator. */
  readonly key: string;
  /** In order: `key=a|b`, `key!=a|b`, `key=*` and `key!=*`. */
  readonly operator: "in" | "not-in" | "present" | "absent";
  /** Empty for `present` and `absent`. */
  readonly values: readonly string[];
}

/** Returns the conditions of a selector, all of which must hold. The term `*` is no condition. */
export function selectorTerms(selector: SelectorSpec): SelectorTerm[] {
  const hasWildcard = hasWildcardTerm(selector);
  return Object.entries(selector)
    .filter(([key]) => !(hasWildcard && key === ANY_VALUE))
    .map(([key, values]) => termOf(key, values));
}

/** False for a selector that is empty or has only negated terms, and so matches nothing. */
export function hasPositiveTerm(selector: SelectorSpec): boolean {
  return Object.keys(selector).some((key) => !key.endsWith(NEGATED));
}

/**
 * True if the labels satisfy the selector: AND over terms, OR over the values of a term. Values are
 * compared exactly. Matching fails closed: nothing matches an undefined selector, a selector without
 * a positive term, or a term with no values.
 */
export function matches(
  selector: SelectorSpec | undefined,
  labels: Readonly<Record<string, string>>,
): boolean {
  if (selector === undefined) return false;
  const hasWildcard = hasWildcardTerm(selector);
  let isAnchored = hasWildcard;
  for (const [specKey, specValues] of Object.entries(selector)) {
    if (hasWildcard && specKey === ANY_VALUE) continue;
    const { key, operator, values } = termOf(specKey, specValues);
    const value = Object.hasOwn(labels, key) ? labels[key] : undefined;
    if (operator === "in" || operator === "present") {
      if (value === undefined || (operator === "in" && !values.includes(value))) return false;
      isAnchored = true;
    } else if (operator === "absent") {
      if (value !== undefined) return false;
    } else if (values.length === 0 || (value !== undefined && values.includes(value))) {
      return false;
    }
  }
  return isAnchored;
}

function termOf(key: string, values: readonly string[]): SelectorTerm {
  const isAny = values.length === 1 && values[0] === ANY_VALUE;
  if (key.endsWith(NEGATED)) {
    return isAny
      ? { key: key.slice(0, -1), operator: "absent", values: [] }
      : { key: key.slice(0, -1), operator: "not-in", values };
  }
  return isAny && key.endsWith(PRESENT)
    ? { key: key.slice(0, -1), operator: "present", values: [] }
    : { key, operator: "in", values };
}
