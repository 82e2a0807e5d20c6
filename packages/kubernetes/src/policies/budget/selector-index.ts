import { matches } from "@ringwall/labels";
import { NAMESPACE_LABEL } from "../../workloads/pod-labels.ts";
import type { KeyedSelector } from "./ruleset-cost.ts";

/** Finds the translated selectors that match a pod, without trying most of the others. */
export class SelectorIndex {
  /** By the namespace and one label that a selector requires. Either can be empty. */
  readonly #buckets = new Map<string, KeyedSelector[]>();

  constructor(selectors: Iterable<KeyedSelector>) {
    for (const selector of selectors) {
      for (const name of bucketsOf(selector)) {
        const bucket = this.#buckets.get(name) ?? [];
        this.#buckets.set(name, bucket);
        bucket.push(selector);
      }
    }
  }

  /** Returns the keys of the selectors that match these labels. */
  matching(labels: Readonly<Record<string, string>>): string[] {
    const found: string[] = [];
    if (this.#buckets.size === 0) return found;
    for (const label of ["", ...Object.entries(labels).map((pair) => pair.join("="))]) {
      for (const namespace of ["", labels[NAMESPACE_LABEL]]) {
        for (const { key, spec } of this.#buckets.get(`${namespace} ${label}`) ?? []) {
          if (matches(spec, labels)) found.push(key);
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
