import { hasWildcardTerm, selectorTerms } from "@ringwall/labels";
import type { SelectorSpec } from "@ringwall/policy";
import { SetMultimap } from "../store/set-multimap.ts";

/** Stands in for the required key of `workloads: "*"`, which requires none. */
export const NO_KEY = "";

/** True for a selector key that carries an operator, such as `env!`. No label has such a key. */
export function hasOperator(key: string): boolean {
  const last = key[key.length - 1];
  return last === "!" || last === "?" || last === "*";
}

/**
 * Holds the selectors that have negated or presence terms, and `workloads: "*"`. Those without a
 * `key=value` term cannot be anchored on a label pair, so they are indexed by a key they require.
 */
export class OperatorSelectors {
  readonly #specs = new Map<number, SelectorSpec>();
  readonly #byKey = new SetMultimap<string, number>();

  /** True if any selector is indexed by key. */
  get hasKeys(): boolean {
    return this.#byKey.size > 0;
  }

  /** Returns a selector's spec, or undefined if it has only `key=value` terms. */
  spec(selector: number): SelectorSpec | undefined {
    return this.#specs.size === 0 ? undefined : this.#specs.get(selector);
  }

  /** Returns the selectors that are indexed under a label key or `NO_KEY`. */
  ofKey(key: string): ReadonlySet<number> {
    return this.#byKey.of(key);
  }

  /** Stores a selector if it has an operator. Returns the key it is indexed under, if any. */
  add(selector: number, spec: SelectorSpec): string | undefined {
    if (!Object.keys(spec).some(hasOperator)) return undefined;
    this.#specs.set(selector, spec);
    const key = requiredKey(spec);
    if (key !== undefined) this.#byKey.add(key, selector);
    return key;
  }

  remove(selector: number): void {
    const spec = this.spec(selector);
    if (spec === undefined) return;
    this.#specs.delete(selector);
    const key = requiredKey(spec);
    if (key !== undefined) this.#byKey.delete(key, selector);
  }
}

/** Returns undefined for a selector that has a pair to anchor on, or that matches nothing. */
function requiredKey(spec: SelectorSpec): string | undefined {
  if (!Object.keys(spec).every(hasOperator)) return undefined;
  if (hasWildcardTerm(spec)) return NO_KEY;
  return selectorTerms(spec).find(({ operator }) => operator === "present")?.key;
}
