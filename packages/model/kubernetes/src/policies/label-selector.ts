import type { SelectorSpec } from "@ringwall/policy";
import { isObject } from "../workloads/json.ts";
import { mapLabelKey, mapLabelValue } from "../workloads/pod-labels.ts";
import { invalid, readFields, readList, readText } from "./fields.ts";

const OPERATORS = ["In", "NotIn", "Exists", "DoesNotExist"] as const;

/** One condition of a Kubernetes label selector, on mapped keys and values. */
export interface Requirement {
  readonly key: string;
  readonly operator: (typeof OPERATORS)[number];
  readonly values: readonly string[];
}

/** Reads a label selector. An empty one has no requirements, and so matches everything. */
export function readSelector(value: unknown): Requirement[] {
  const { matchLabels = {}, matchExpressions } = readFields(value, "a selector", [
    "matchLabels",
    "matchExpressions",
  ]);
  if (!isObject(matchLabels)) throw invalid("matchLabels", matchLabels);
  return [
    ...Object.entries(matchLabels).map(([key, text]) => ({ key, operator: "In", values: [text] })),
    ...readList(matchExpressions, "matchExpressions"),
  ].map(readRequirement);
}

function readRequirement(value: unknown): Requirement {
  const fields = readFields(value, "matchExpressions", ["key", "operator", "values"]);
  const operator = OPERATORS.find((known) => known === fields.operator);
  if (operator === undefined) throw invalid("operator", fields.operator);
  const values = readList(fields.values, "values").map((text) => readText(text, "label value"));
  const needsValues = operator === "In" || operator === "NotIn";
  if (needsValues !== values.length > 0) throw invalid(`values for ${operator}`, values);
  const key = readText(fields.key, "label key");
  if (key === "") throw invalid("label key", key);
  return { key: mapLabelKey(key), operator, values: values.map(mapLabelValue) };
}

/**
 * Merges requirements into a selector, which has at most one term for each key and operator.
 * Returns undefined if they contradict each other.
 */
export function mergeRequirements(requirements: readonly Requirement[]): SelectorSpec | undefined {
  const terms: [string, string[]][] = [];
  for (const [key, group] of Map.groupBy(requirements, (requirement) => requirement.key)) {
    const listsOf = (operator: Requirement["operator"]) =>
      group.filter((each) => each.operator === operator).map(({ values }) => values);
    const allowed = listsOf("In");
    const excluded = new Set(listsOf("NotIn").flat());
    const mustExist = allowed.length > 0 || listsOf("Exists").length > 0;
    if (listsOf("DoesNotExist").length > 0) {
      if (mustExist) return undefined;
      terms.push([`${key}!`, ["*"]]);
    } else if (allowed.length > 0) {
      const values = [...new Set(allowed[0])].filter(
        (value) => !excluded.has(value) && allowed.every((list) => list.includes(value)),
      );
      if (values.length === 0) return undefined;
      terms.push([key, values.sort()]);
    } else {
      if (mustExist) terms.push([`${key}?`, ["*"]]);
      if (excluded.size > 0) terms.push([`${key}!`, [...excluded].sort()]);
    }
  }
  return Object.fromEntries(terms.sort(([a], [b]) => (a < b ? -1 : 1)));
}
