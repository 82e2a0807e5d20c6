import {
  hasPositiveTerm,
  type SelectorSpec,
  type SelectorTerm,
  selectorTerms,
} from "./selector.ts";

/**
 * True if `wide` matches every set of labels that `narrow` matches. Each term of `wide` must follow
 * from one term of `narrow`, so the result can be false for a `narrow` that contradicts itself.
 */
export function implies(narrow: SelectorSpec, wide: SelectorSpec): boolean {
  const given = selectorTerms(narrow);
  return (
    hasPositiveTerm(wide) &&
    selectorTerms(wide).every((wanted) =>
      given.some((term) => term.key === wanted.key && termImplies(term, wanted)),
    )
  );
}

function termImplies({ operator, values }: SelectorTerm, wanted: SelectorTerm): boolean {
  const isListed = (value: string): boolean => wanted.values.includes(value);
  switch (wanted.operator) {
    case "in":
      return operator === "in" && values.every(isListed);
    case "present":
      return operator === "in" || operator === "present";
    case "absent":
      return operator === "absent";
    case "not-in":
      // A term without values matches nothing.
      if (wanted.values.length === 0) return false;
      if (operator === "not-in") return wanted.values.every((value) => values.includes(value));
      return operator === "absent" || (operator === "in" && !values.some(isListed));
  }
}
