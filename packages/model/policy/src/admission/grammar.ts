import { isServiceKey } from "@ringwall/endpointmeta";
import {
  hasPositiveTerm,
  hasWildcardTerm,
  isLabelKey,
  isLabelValue,
  selectorSizeProblem,
  selectorTerms,
} from "@ringwall/labels";
import { WORKLOAD_LABEL } from "../deadlines/grants.ts";
import { LIMITS } from "../limits.ts";
import type { SelectorSpec } from "../model.ts";
import type { AddFinding } from "./add-finding.ts";

const KEY = "use 1 to 63 characters of [A-Za-z0-9._/-], alphanumeric at both ends";
const VALUE = "use 1 to 63 characters of [A-Za-z0-9._-], alphanumeric at both ends";

/** Validates a selector's size, keys and values. It must have at least one positive term. */
export function checkSelector(
  selector: SelectorSpec | undefined,
  path: string,
  note: AddFinding,
  { allowsWildcard = false } = {},
): void {
  const spec = selector ?? {};
  if (Object.keys(spec).length === 0) {
    note(path, "selector-empty", "an empty selector matches nothing; name at least one label");
  } else if (!hasPositiveTerm(spec)) {
    note(
      path,
      "selector-negative",
      "!= only narrows a selection; add a term with =, such as env=*",
    );
  } else if (!allowsWildcard && hasWildcardTerm(spec)) {
    const where = "as a peer and as the scope of a tiered ruleset";
    note(path, "selector-syntax", `"*" is only allowed ${where}; name a label, such as env=*`);
  }
  const tooLarge = selectorSizeProblem(spec);
  if (tooLarge !== undefined) note(path, "selector-size", tooLarge);
  for (const { key, operator, values } of selectorTerms(spec)) {
    const at = `${path}[${key}]`;
    checkKey(key, at, note);
    if (values.length === 0 && (operator === "in" || operator === "not-in")) {
      note(at, "label-values-required", `label "${key}" has no value; give at least one`);
    }
    for (const value of values) checkValue(value, at, note);
  }
}

/** Checks the labels of a workload. */
export function checkLabels(
  labels: Readonly<Record<string, string>>,
  path: string,
  note: AddFinding,
): void {
  const entries = Object.entries(labels);
  if (entries.length > LIMITS.labelsPerWorkload) {
    const message = `${entries.length} labels, but the limit is ${LIMITS.labelsPerWorkload}`;
    note(path, "limit", message);
  }
  for (const [key, value] of entries) {
    checkKey(key, `${path}[${key}]`, note);
    checkValue(value, `${path}[${key}]`, note);
  }
  if (WORKLOAD_LABEL in labels) {
    const message = `the label ${WORKLOAD_LABEL} is reserved for grants; use another key`;
    note(`${path}[${WORKLOAD_LABEL}]`, "grant", message);
  }
}

/** Validates a document name, which is also used as a directory name in the config tree. */
export function checkName(name: string, path: string, note: AddFinding): void {
  if (name === "") {
    note(path, "name-required", "a name is missing");
  } else if (!isLabelValue(name)) {
    note(path, "name", `name "${name}" is invalid; ${VALUE}`);
  }
}

function checkKey(key: string, path: string, note: AddFinding): void {
  if (key === "") {
    note(path, "label-key-required", "a label key is empty");
  } else if (!isLabelKey(key)) {
    note(path, "label-key", `label key "${key}" is invalid; ${KEY}`);
  }
}

function checkValue(value: string, path: string, note: AddFinding): void {
  if (!isLabelValue(value)) {
    note(path, "label-value", `label value "${value}" is invalid; ${VALUE}`);
  }
}

export function checkServiceKey(key: string, path: string, note: AddFinding): void {
  if (!isServiceKey(key)) {
    const message = `"${key}" is not a service key; use <namespace>/<service>`;
    note(path, "service-key", message);
  }
}
