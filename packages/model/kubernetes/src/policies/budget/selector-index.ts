import { matches } from "@ringwall/labels";
import { NAMESPACE_LABEL } from "../../workloads/pod-labels.ts";
import type { KeyedSelector } from "./ruleset-cost.ts";

/** Finds the translated selectors that match a pod, without trying most of the others. */
export class SelectorIndex<Selector extends KeyedSelector> {
  /** By the namespace and one label that a selector requires. Either can be empty. */
  readonly #buckets = new Map<string, Set<Selector>>();

  add(selector: Selector): void {
    for (const name of bucketsOf(selector)) {
      this.#buckets.set(name, (this.#buckets.get(name) ?? new Set<Selector>()).add(selector));
    }
  }

  delete(selector: Selector): void {
    for (const name of bucketsOf(selector)) {
      const bucket = this.#buckets.get(name);
      if (bucket?.delete(selector) && bucket.size === 0) this.#buckets.delete(name);
    }
  }

  /** Returns the selectors that match these labels. */
  matching(labels: Readonly<Record<string, string>>): Selector[] {
    const found: Selector[] = [];
    if (this.#buckets.size === 0) return found;
    for (const label of ["", ...Object.entries(labels).map((pair) => pair.join("="))]) {
      for (const namespace of ["", labels[NAMESPACE_LABEL]]) {
        for (const selector of this.#buckets.get(`${namespace} ${label}`) ?? []) {
          if (matches(selector.spec, labels)) found.push(selector);
        }
      }
    }
    return found;
  }
}

function bucketsOf({ spec }: KeyedSelector): string[] {
  const { [NAMESPACE_LABEL]: namespaces = [""], ...terms } = spec;
  const required = Object.entries(terms).find(([key]) => !/[!?]$/.test(key));
  if (required === undefined) return namespaces.map((namespace) => `${namespace} `);
  const [key, values] = required;
  return values.map((value) => `${namespaces.length === 1 ? namespaces[0] : ""} ${key}=${value}`);
}
