/**
 * What a matrix groups by: a label key, or `BY_SERVICE`, or both with a comma between them. A workload's group
 * comes from the first that it has. So under `role,compose/project,compose/service`, a container without a
 * role is in the group of its service. A final `@env` also divides each group by that label, so that
 * `role@env` has the groups `api@prod` and `api@staging`.
 */
import { PROJECT_LABEL, SERVICE_LABEL } from "@ringwall/policy";

type Labels = Readonly<Record<string, string>>;

/** Groups containers by project and service, because two projects can each have a `db`. */
export const BY_SERVICE = `${PROJECT_LABEL},${SERVICE_LABEL}`;

/** Starts the key of a service's group, as in `container:shop/db`. No label value has a colon. */
const SERVICE_PREFIX = "container:";

/** No label key or value has this character. */
const DIVIDER = "@";

/** Returns a grouping that also divides each group by a label. */
export function dividedBy(by: string, key: string): string {
  return `${by}${DIVIDER}${key}`;
}

/** Splits a grouping from the label that divides it, or a group's key from that label's value. */
export function splitDivider(text: string): [undivided: string, divider?: string] {
  const [undivided = "", divider] = text.split(DIVIDER);
  return divider === undefined ? [undivided] : [undivided, divider];
}

/** Returns all label keys that a grouping reads. */
export function groupingKeys(by: string): string[] {
  return by.replace(DIVIDER, ",").split(",");
}

/** Returns the label key, `BY_SERVICE` or both, in the order in which they apply. */
export function groupingSteps(grouping: string): string[] {
  const [by] = splitDivider(grouping);
  if (by.startsWith(`${BY_SERVICE},`)) return [BY_SERVICE, by.slice(BY_SERVICE.length + 1)];
  if (by.endsWith(`,${BY_SERVICE}`)) return [by.slice(0, -BY_SERVICE.length - 1), BY_SERVICE];
  return [by];
}

/** Returns the label key that a grouping has beside `BY_SERVICE`, or else the project's. */
export function groupingLabel(by: string): string {
  return groupingSteps(by).find((step) => step !== BY_SERVICE) ?? PROJECT_LABEL;
}

/** Returns the key of a workload's group. Undefined if it has none of the labels. */
export function groupKeyOf(by: string, labels: Labels): string | undefined {
  const read = (key: string): string | undefined =>
    Object.hasOwn(labels, key) ? labels[key] : undefined;
  const [, divider] = splitDivider(by);
  const part = divider === undefined ? undefined : read(divider);
  const divided = (key: string) => (part === undefined ? key : dividedBy(key, part));
  for (const step of groupingSteps(by)) {
    const value = read(step === BY_SERVICE ? PROJECT_LABEL : step);
    if (value === undefined) continue;
    if (step !== BY_SERVICE) return divided(value);
    const service = read(SERVICE_LABEL);
    return divided(`${SERVICE_PREFIX}${value}${service === undefined ? "" : `/${service}`}`);
  }
  return undefined;
}

/** Returns the project and service of a group, as `shop/db`. Undefined for any other kind of group. */
export function serviceOfGroup(key: string): string | undefined {
  return key.startsWith(SERVICE_PREFIX) ? key.slice(SERVICE_PREFIX.length) : undefined;
}

/** Returns the labels that make up a group, and undefined for those that its members lack. */
export function labelsOfGroup(
  by: string,
  group: string | undefined,
): Map<string, string | undefined> {
  const labels = new Map<string, string | undefined>();
  const [key, part] = group === undefined ? [] : splitDivider(group);
  const [, divider] = splitDivider(by);
  if (divider !== undefined && key !== undefined) labels.set(divider, part);
  const [project, service] = serviceOfGroup(key ?? "")?.split("/") ?? [];
  for (const step of groupingSteps(by)) {
    if (step === BY_SERVICE && project !== undefined)
      return labels.set(PROJECT_LABEL, project).set(SERVICE_LABEL, service);
    if (step !== BY_SERVICE && project === undefined && key !== undefined)
      return labels.set(step, key);
    labels.set(step === BY_SERVICE ? PROJECT_LABEL : step, undefined);
  }
  return labels;
}
